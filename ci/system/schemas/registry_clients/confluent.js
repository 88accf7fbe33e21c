// Confluent's JavaScript client: confluent.js REGISTRY TOPIC SCHEMA [RECORD]. test_peers.py describes it.
const { AvroDeserializer, AvroSerializer, SchemaRegistryClient, SerdeType } = require("@confluentinc/schemaregistry");

const [url, topic, schema, record] = process.argv.slice(2);
const client = () => new SchemaRegistryClient({ baseURLs: [url] });

async function main() {
  if (record) return (await new AvroDeserializer(client(), SerdeType.VALUE, {}).deserialize(topic, Buffer.from(record, "base64"))).id;
  const id = await client().register(`${topic}-value`, { schemaType: "AVRO", schema });
  if (id !== (await client().getId(`${topic}-value`, { schemaType: "AVRO", schema }))) throw new Error("the lookup found another id");
  return (await new AvroSerializer(client(), SerdeType.VALUE, { useLatestVersion: true }).serialize(topic, { id: 7 })).toString("base64");
}

main().then((result) => console.log(String(result)));
