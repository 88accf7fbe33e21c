// Produces a record and consumes it with franz-go, once for each way to log in.
//
//	authenticate TOPIC
//
// It reads a JSON object that maps names to logins, and prints one that maps the names to "ok", "refused" or an error.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// Secret is a password or a token. CA, Cert and Key are PEM files.
type login struct{ Address, Mechanism, User, Secret, CA, Cert, Key string }

func main() {
	var logins map[string]login
	if err := json.NewDecoder(os.Stdin).Decode(&logins); err != nil {
		log.Fatal(err)
	}
	outcomes := map[string]string{}
	for name, l := range logins {
		switch err := roundTrip(l, os.Args[1], name); {
		case err == nil:
			outcomes[name] = "ok"
		case isRefusal(err):
			outcomes[name] = "refused"
		default:
			outcomes[name] = err.Error()
		}
	}
	if err := json.NewEncoder(os.Stdout).Encode(outcomes); err != nil {
		log.Fatal(err)
	}
}

// franz-go has no error type for a TLS alert, or for the challenge with which a broker rejects a token.
func isRefusal(err error) bool {
	return errors.Is(err, kerr.SaslAuthenticationFailed) ||
		strings.Contains(err.Error(), "remote error: tls") || strings.Contains(err.Error(), "unexpected data in oauth response")
}

func options(l login) []kgo.Opt {
	opts := []kgo.Opt{kgo.SeedBrokers(l.Address), kgo.ProducerLinger(0)}
	if mechanism, ok := map[string]sasl.Mechanism{
		"PLAIN":         plain.Auth{User: l.User, Pass: l.Secret}.AsMechanism(),
		"SCRAM-SHA-256": scram.Auth{User: l.User, Pass: l.Secret}.AsSha256Mechanism(),
		"SCRAM-SHA-512": scram.Auth{User: l.User, Pass: l.Secret}.AsSha512Mechanism(),
		"OAUTHBEARER":   oauth.Auth{Token: l.Secret}.AsMechanism(),
	}[l.Mechanism]; ok {
		opts = append(opts, kgo.SASL(mechanism))
	}
	if l.CA == "" {
		return opts
	}
	ca, err := os.ReadFile(l.CA)
	if err != nil {
		log.Fatal(err)
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	if l.Cert != "" {
		pair, err := tls.LoadX509KeyPair(l.Cert, l.Key)
		if err != nil {
			log.Fatal(err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return append(opts, kgo.DialTLSConfig(config))
}

// A broker that rejects a certificate closes the socket, and the reset can overtake its alert. So other errors are retried.
func ping(ctx context.Context, client *kgo.Client) error {
	for {
		if err := client.Ping(ctx); err == nil || isRefusal(err) || ctx.Err() != nil {
			return err
		}
	}
}

func roundTrip(l login, topic, value string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	client, err := kgo.NewClient(options(l)...)
	if err != nil {
		return err
	}
	defer client.Close()
	if err := ping(ctx, client); err != nil {
		return err
	}
	record, err := client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).First()
	if err != nil {
		return err
	}
	consumer, err := kgo.NewClient(append(options(l), kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{
		topic: {0: kgo.NewOffset().At(record.Offset)},
	}))...)
	if err != nil {
		return err
	}
	defer consumer.Close()
	fetches := consumer.PollRecords(ctx, 1)
	if err := fetches.Err(); err != nil {
		return err
	}
	if records := fetches.Records(); len(records) != 1 || string(records[0].Value) != value {
		return fmt.Errorf("consumed %v", records)
	}
	return nil
}
