// The registry client of KafkaJS: kafkajs.js REGISTRY TOPIC SCHEMA [RECORD]. test_peers.py describes it.
const { SchemaRegistry } = require("@kafkajs/confluent-schema-registry");

const [host, topic, schema, record] = process.argv.slice(2);
const client = () => new SchemaRegistry({ host });

async function main() {
  const subject = `${topic}-value`;
  // A second registration reads the compatibility level that the first has set.
  const { id } = await client().register({ type: "AVRO", schema }, { subject });
  if (record) return (await client().decode(Buffer.from(record, "base64"))).id;
  if (id !== (await client().getRegistryIdBySchema(subject, { type: "AVRO", schema }))) throw new Error("the lookup found another id");
  return (await client().encode(id, { id: 7 })).toString("base64");
}

main().then((result) => console.log(String(result)));
