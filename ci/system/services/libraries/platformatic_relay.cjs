// Sends numbered orders, five at a time, and remembers how far the brokers have acknowledged them. Any error ends the process.
//
// @platformatic/kafka 2.2.3 gives concurrent sends one sequence number: https://github.com/platformatic/kafka/issues/326
const fs = require('node:fs')
const { setTimeout } = require('node:timers/promises')
const { Producer, stringSerializers } = require('@platformatic/kafka')

async function main () {
  const bootstrapBrokers = process.env.KAFKA_BOOTSTRAP_SERVERS.split(',')
  const producer = new Producer({ clientId: 'relay', bootstrapBrokers, idempotent: true, acks: -1, serializers: stringSerializers })
  const send = number => producer.send({ messages: [{ topic: 'orders', key: `order-${number}`, value: `${number}` }] })
  const position = `${process.env.HIGHWATER_DIR}/position`
  for (let next = fs.existsSync(position) ? Number(fs.readFileSync(position)) : 0; ; next += 5) {
    await Promise.all([0, 1, 2, 3, 4].map(index => send(next + index)))
    fs.writeFileSync(`${position}.new`, `${next + 5}`)
    fs.renameSync(`${position}.new`, position)
    await setTimeout(200)
  }
}

main()
