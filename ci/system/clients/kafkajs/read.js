// Prints the key of each record of a topic's only partition, up to an offset:
//
//   read.js HOST:PORT TOPIC END
const { Kafka, logLevel } = require('kafkajs')

const [broker, topic, end] = process.argv.slice(2)

async function main() {
  const consumer = new Kafka({ brokers: [broker], logLevel: logLevel.NOTHING }).consumer({ groupId: topic })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ message }) => {
      console.log(`${message.key}`)
      if (Number(message.offset) + 1 >= Number(end)) process.exit(0)
    },
  })
}

main()
