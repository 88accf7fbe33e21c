package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
)

// auditor copies each order to the audit topic exactly once, in transactions.
//
//   - shared-id: all instances have the same transactional ID, so they fence each other.
//   - read-uncommitted: the client has its default isolation level.
func auditor(stop context.Context, s settings) error {
	id := "auditor-" + s.instance
	if s.variant == "shared-id" {
		id = "auditor"
	}
	options := groupOptions(s, "auditor", kgo.TransactionalID(id))
	if s.variant == "read-uncommitted" {
		options = append(options, kgo.FetchIsolationLevel(kgo.ReadUncommitted()))
	}
	session, err := kgo.NewGroupTransactSession(options...)
	if err != nil {
		return err
	}
	defer session.Close()

	// Loading the producer ID aborts the previous process's transaction, whose pending offsets would block the first poll.
	if _, _, err := session.Client().ProducerID(stop); err != nil {
		return err
	}
	for {
		fetches := session.PollRecords(stop, 100)
		if stop.Err() != nil {
			return nil
		}
		if err := fetches.Err(); err != nil {
			return err
		}
		if err := session.Begin(); err != nil {
			return err
		}
		var entries []*kgo.Record
		for _, order := range fetches.Records() {
			work()
			entries = append(entries, &kgo.Record{Topic: "audit", Key: order.Key, Value: order.Value})
		}
		if err := session.ProduceSync(context.Background(), entries...).FirstErr(); err != nil {
			return err
		}
		// After a rebalance, End aborts and rewinds to the committed offsets.
		if _, err := session.End(context.Background(), kgo.TryCommit); err != nil {
			return err
		}
	}
}
