"""Public test suites of Kafka's clients, run against any broker as they are."""
