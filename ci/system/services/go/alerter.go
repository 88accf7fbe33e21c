package main

import (
	"context"
	"errors"
	"log"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const sendTimeout = 2 * time.Second

// alerter writes an alert for each order at most once: it commits the offsets before it sends.
//
//   - no-idempotence: the client's retry after a lost response writes the record again.
//   - resend: the service sends the record again after its own timeout, while the client still has the first one.
func alerter(stop context.Context, s settings) error {
	// A member that is evicted during a rebalance joins again with a new ID, and franz-go keeps its fetched records. Their commit
	// would succeed, although another member may have sent them meanwhile. So only the first member ID may commit.
	var firstMember atomic.Pointer[string]
	onAssigned := func(_ context.Context, client *kgo.Client, _ map[string][]int32) {
		member, _ := client.GroupMetadata()
		firstMember.CompareAndSwap(nil, &member)
	}
	asFirstMember := kgo.PreCommitFnContext(context.Background(), func(request *kmsg.OffsetCommitRequest) error {
		if first := firstMember.Load(); first == nil || request.MemberID != *first {
			return errors.New("evicted from the group")
		}
		return nil
	})
	options := groupOptions(s, "alerter", kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(), kgo.OnPartitionsAssigned(onAssigned))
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
		if err := client.CommitRecords(asFirstMember, orders...); err != nil {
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
