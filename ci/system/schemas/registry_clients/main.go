// Confluent's and franz-go's clients: main confluent|franz REGISTRY TOPIC SCHEMA [RECORD]. test_peers.py describes it.
package main

import (
	"context"
	"encoding/base64"
	"fmt"
	"log"
	"os"

	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde"
	"github.com/confluentinc/confluent-kafka-go/v2/schemaregistry/serde/avrov2"
	"github.com/hamba/avro/v2"
	"github.com/twmb/franz-go/pkg/sr"
)

type order struct {
	ID int32 `avro:"id"`
}

func must[T any](value T, err error) T {
	check(err == nil, err)
	return value
}

func check(isRight bool, why any) {
	if !isRight {
		log.Fatal(why)
	}
}

func confluent(url, topic, schema string, record []byte) any {
	client := func() schemaregistry.Client { return must(schemaregistry.NewClient(schemaregistry.NewConfig(url))) }
	if record != nil {
		var read order
		err := must(avrov2.NewDeserializer(client(), serde.ValueSerde, avrov2.NewDeserializerConfig())).DeserializeInto(topic, record, &read)
		return must(read.ID, err)
	}
	info := schemaregistry.SchemaInfo{Schema: schema}
	id := must(client().Register(topic+"-value", info, false))
	check(id == must(client().GetID(topic+"-value", info, false)), "the lookup found another id")
	config := avrov2.NewSerializerConfig()
	config.AutoRegisterSchemas, config.UseLatestVersion = false, true
	return base64.StdEncoding.EncodeToString(must(must(avrov2.NewSerializer(client(), serde.ValueSerde, config)).Serialize(topic, &order{7})))
}

func franz(url, topic, schema string, record []byte) any {
	client, ctx, header := must(sr.NewClient(sr.URLs(url))), context.Background(), &sr.ConfluentHeader{}
	if record != nil {
		var read order
		id, payload, err := header.DecodeID(record)
		err = avro.Unmarshal(avro.MustParse(must(client.SchemaTextByID(ctx, must(id, err)))), payload, &read)
		return must(read.ID, err)
	}
	id := must(client.CreateSchema(ctx, topic+"-value", sr.Schema{Schema: schema})).ID
	check(id == must(client.LookupSchema(ctx, topic+"-value", sr.Schema{Schema: schema})).ID, "the lookup found another id")
	payload := must(avro.Marshal(avro.MustParse(schema), order{7}))
	return base64.StdEncoding.EncodeToString(append(must(header.AppendEncode(nil, id, nil)), payload...))
}

func main() {
	var record []byte
	if len(os.Args) > 5 {
		record = must(base64.StdEncoding.DecodeString(os.Args[5]))
	}
	run := map[string]func(string, string, string, []byte) any{"confluent": confluent, "franz": franz}[os.Args[1]]
	fmt.Println(run(os.Args[2], os.Args[3], os.Args[4], record))
}
