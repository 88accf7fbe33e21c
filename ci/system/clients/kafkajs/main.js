// What users of kafkajs do, in two rounds:
//
//   main.js HOST:PORT TOPIC
//
// After each round it prints a line, and goes on once it is sent one: meanwhile the node may be restarted.
const assert = require('node:assert')
const { once } = require('node:events')
const { Kafka, CompressionTypes, logLevel } = require('kafkajs')

const [broker, topic] = process.argv.slice(2)
const kafka = new Kafka({ brokers: [broker], logLevel: logLevel.NOTHING, retry: { initialRetryTime: 50, retries: 12 } })

// A member of the group; `seen` holds what it has read and committed.
async function member(seen) {
  // A member that leaves waits for its last fetch.
  const consumer = kafka.consumer({ groupId: 'g', maxWaitTimeInMs: 100 })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({
    eachBatch: async ({ batch, resolveOffset, commitOffsetsIfNecessary, uncommittedOffsets }) => {
      for (const message of batch.messages) resolveOffset(message.offset)
      await commitOffsetsIfNecessary(uncommittedOffsets())
      for (const { key, value, headers } of batch.messages) seen.push(`${key} ${value} ${headers.from}`)
    },
  })
  return consumer
}

async function until(condition) {
  while (!condition()) await new Promise((done) => setTimeout(done, 5))
}

async function main() {
  const admin = kafka.admin()
  await admin.connect()
  assert(await admin.createTopics({ topics: [{ topic, numPartitions: 2 }] }))
  await admin.disconnect()
  const producer = kafka.producer({ idempotent: true })
  await producer.connect()
  const sent = [], seen = []
  const send = async (round, count) => {
    const messages = Array.from({ length: count }, (_, n) => ({ key: `k${n}`, value: `${round}:${n}`, headers: { from: 'kafkajs' } }))
    await producer.send({ topic, messages, compression: CompressionTypes.GZIP })
    for (const { key, value } of messages) sent.push(`${key} ${value} kafkajs`)
  }
  const consumer = await member(seen)
  for (const round of [0, 1]) {
    await send(round, 100)
    await until(() => seen.length >= sent.length)
    assert.deepStrictEqual(seen.toSorted(), sent.toSorted())
    console.log(`round ${round}`)
    await once(process.stdin, 'data')
  }
  await consumer.disconnect()
  // The next member begins where the group was.
  await send(2, 1)
  const rest = []
  const heir = await member(rest)
  await until(() => rest.length > 0)
  assert.deepStrictEqual(rest, sent.slice(-1))
  await Promise.all([heir.disconnect(), producer.disconnect()])
  process.exit(0)
}

function fail(reason) {
  console.error(reason)
  process.exit(1)
}

setTimeout(fail, 60_000, 'not done within 60 s')
main().catch(fail)
