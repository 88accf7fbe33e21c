package main

import (
	"context"
	"log"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const sendTimeout = 2 * time.Second

// alerter writes an alert for each order at most once: it commits the offsets before it sends.
//
//   - no-idempotence: the client's retry after a lost response writes the record again.
//   - resend: the service sends the record again after its own timeout, while the client still has the first one.
func alerter(stop context.Context, s settings) error {
	options := groupOptions(s, "alerter", kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll())
	if s.variant == "no-idempotence" {
		options = append(options, kgo.DisableIdempotentWrite())
	}
	client, err := kgo.NewClient(options...)
	if err != nil {
		return err
	}
	defer client.CloseAllowingRebalance()

	send := func(order *kgo.Record) <-chan error {
		result := make(chan error, 1)
		alert := &kgo.Record{Topic: "alerts", Key: order.Key, Value: order.Value}
		client.Produce(context.Background(), alert, func(_ *kgo.Record, err error) { result <- err })
		return result
	}
	deliver := func(order *kgo.Record) error {
		result := send(order)
		for {
			select {
			case err := <-result:
				return err
			case <-time.After(sendTimeout):
				log.Printf("no acknowledgement for %s after %s", order.Key, sendTimeout)
				if s.variant == "resend" {
					result = send(order)
				}
			}
		}
	}
	return eachBatch(stop, client, func(orders []*kgo.Record) error {
		if err := client.CommitRecords(context.Background(), orders...); err != nil {
			return err
		}
		for _, order := range orders {
			work()
			if err := deliver(order); err != nil {
				return err
			}
		}
		return nil
	})
}
