"""Copies the topic $FROM to the topic $TO, at least once. chain.toml runs two of these.

commit-first: it commits before it writes.
"""
import os

from common import Sender, arguments, batches, commit, open_consumer


def main() -> None:
    given = arguments("commit-first")
    sender = Sender(given.bootstrap)
    with open_consumer(given.bootstrap, os.environ["FROM"]) as consumer:
        for messages in batches(consumer, [os.environ["FROM"]]):
            if given.variant == "commit-first":
                commit(consumer, messages)
            for message in messages:
                sender.send(os.environ["TO"], message.key(), message.value())
            sender.flush()
            if given.variant != "commit-first":
                commit(consumer, messages)


if __name__ == "__main__":
    main()
