package main

import (
	"context"
	"errors"
	"hash/crc32"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

const workers = 4

// dispatcher processes orders on parallel workers, at least once, and in order for each key.
//
//   - round-robin: the workers get the orders in turn, so two orders with the same key can overtake each other.
func dispatcher(stop context.Context, s settings) error {
	client, err := kgo.NewClient(groupOptions(s, "dispatcher", kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll())...)
	if err != nil {
		return err
	}
	defer client.CloseAllowingRebalance()

	return eachBatch(stop, client, func(orders []*kgo.Record) error {
		var queues [workers][]*kgo.Record
		for index, order := range orders {
			worker := int(crc32.ChecksumIEEE(order.Key) % workers)
			if s.variant == "round-robin" {
				worker = index % workers
			}
			queues[worker] = append(queues[worker], order)
		}
		var failures [workers]error
		var running sync.WaitGroup
		for worker, queue := range queues {
			running.Go(func() { failures[worker] = dispatch(client, queue) })
		}
		running.Wait()
		if err := errors.Join(failures[:]...); err != nil {
			return err
		}
		return client.CommitRecords(context.Background(), orders...)
	})
}

// dispatch stops at the first error, so that no order overtakes one that failed.
func dispatch(client *kgo.Client, orders []*kgo.Record) error {
	for _, order := range orders {
		work()
		record := &kgo.Record{Topic: "dispatches", Key: order.Key, Value: order.Value}
		if err := client.ProduceSync(context.Background(), record).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}
