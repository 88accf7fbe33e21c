package main

import (
	"context"
	"log"

	"github.com/IBM/sarama"
)

// forwarder copies each order at least once, with sarama. The client commits the marked offsets in the background.
//
//   - mark-first: the handler marks a message before it sends the copy.
//   - ignored-send-error: the handler logs a failed send, and continues.
func forwarder(stop context.Context, s settings) error {
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.IsolationLevel = sarama.ReadCommitted
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Return.Successes = true
	producer, err := sarama.NewSyncProducer(s.brokers, config)
	if err != nil {
		return err
	}
	defer producer.Close()
	group, err := sarama.NewConsumerGroup(s.brokers, "forwarder", config)
	if err != nil {
		return err
	}
	defer group.Close()

	running, fail := context.WithCancelCause(stop)
	defer fail(nil)
	for running.Err() == nil {
		// Consume returns at each rebalance.
		if err := group.Consume(running, []string{"orders"}, forwarding{s.variant, producer, fail}); err != nil {
			fail(err)
		}
	}
	if stop.Err() != nil {
		return nil
	}
	return context.Cause(running)
}

type forwarding struct {
	variant  string
	producer sarama.SyncProducer
	fail     context.CancelCauseFunc
}

func (forwarding) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (forwarding) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (f forwarding) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for {
		select {
		case <-session.Context().Done():
			return nil
		case order, open := <-claim.Messages():
			if !open {
				return nil
			}
			if f.variant == "mark-first" {
				session.MarkMessage(order, "")
			}
			work()
			message := &sarama.ProducerMessage{Topic: "forwarded", Key: sarama.ByteEncoder(order.Key), Value: sarama.ByteEncoder(order.Value)}
			if _, _, err := f.producer.SendMessage(message); err != nil {
				log.Printf("cannot forward %s: %v", order.Key, err)
				if f.variant != "ignored-send-error" {
					f.fail(err)
					return err
				}
			}
			session.MarkMessage(order, "")
		}
	}
}
