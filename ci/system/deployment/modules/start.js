// Runs a command against a container of Testcontainers for Node.js.
const { execFileSync } = require("node:child_process");
const { KafkaContainer } = require("@testcontainers/kafka");

(async () => {
  const container = new KafkaContainer("highwater:8.0.0").withKraft();
  // Podman 4.3 lists the image's exposed ports among the port bindings, and the module waits until all of those are bound.
  container.withExposedPorts(9092, 9644);
  const kafka = await container.start();
  const bootstrap = `${kafka.getHost()}:${kafka.getMappedPort(9093)}`;
  execFileSync(process.argv[2], process.argv.slice(3), { stdio: "inherit", env: { ...process.env, HIGHWATER_BOOTSTRAP: bootstrap } });
  await kafka.stop();
})();
