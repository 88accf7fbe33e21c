// The Go services, in one binary: services SERVICE VARIANT BOOTSTRAP INSTANCE DIRECTORY.
package main

import (
	"context"
	"log"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

type settings struct {
	variant  string
	brokers  []string
	instance string
}

// A service runs until SIGTERM cancels stop, or until its first error.
var services = map[string]struct {
	run  func(stop context.Context, s settings) error
	bugs []string
}{
	"alerter":    {alerter, []string{"no-idempotence", "resend"}},
	"auditor":    {auditor, []string{"shared-id", "read-uncommitted"}},
	"dispatcher": {dispatcher, []string{"round-robin"}},
	"forwarder":  {forwarder, []string{"mark-first", "ignored-send-error"}},
}

func main() {
	if len(os.Args) != 6 {
		log.Fatal("arguments: SERVICE VARIANT BOOTSTRAP INSTANCE DIRECTORY")
	}
	s := settings{variant: os.Args[2], brokers: strings.Split(os.Args[3], ","), instance: os.Args[4]}
	service, known := services[os.Args[1]]
	if !known || (s.variant != "correct" && !slices.Contains(service.bugs, s.variant)) {
		log.Fatalf("unknown service or variant: %s %s", os.Args[1], s.variant)
	}
	stop, cancel := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer cancel()
	if err := service.run(stop, s); err != nil {
		log.Fatal(err)
	}
}

func work() {
	time.Sleep(2*time.Millisecond + rand.N(6*time.Millisecond))
}

// groupOptions returns the options of a franz-go client that reads the committed orders.
func groupOptions(s settings, group string, more ...kgo.Opt) []kgo.Opt {
	return append([]kgo.Opt{
		kgo.SeedBrokers(s.brokers...),
		kgo.ConsumerGroup(group),
		kgo.ConsumeTopics("orders"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.WithLogger(kgo.BasicLogger(os.Stderr, kgo.LogLevelWarn, nil)),
	}, more...)
}

// eachBatch passes the polled records to handle. The client must have the option BlockRebalanceOnPoll.
func eachBatch(stop context.Context, client *kgo.Client, handle func([]*kgo.Record) error) error {
	for {
		fetches := client.PollRecords(stop, 100)
		if stop.Err() != nil {
			return nil
		}
		if err := fetches.Err(); err != nil {
			return err
		}
		if err := handle(fetches.Records()); err != nil {
			return err
		}
		client.AllowRebalance()
	}
}
