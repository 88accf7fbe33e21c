"""Runs scenarios with Kafka's tools: the broker's address, then their names. Prints for each its name and why it failed, if it did."""
import concurrent.futures
import queue
import sys

from system.client_suites.kafka import admin, cluster, console, flows, groups, programs, share  # noqa: F401, they declare scenarios
from system.client_suites.kafka.tools import SCENARIOS, Context, Fault, Host


def judge(name, address, host):
    limit, body = SCENARIOS[name]
    context = Context(name, address, host, limit)
    try:
        body(context)
        return ""
    except Fault as fault:
        return str(fault)
    except Exception as error:
        return f"{type(error).__name__}: {error}"
    finally:
        context.close()


def main():
    address, *names = sys.argv[1:]
    hosts = queue.SimpleQueue()
    for host in (Host(), Host()):
        hosts.put(host)

    def one(name):
        host = hosts.get()
        try:
            print(name, " ".join(judge(name, address, host).split()), sep="\t", flush=True)
        finally:
            hosts.put(host)

    with concurrent.futures.ThreadPoolExecutor(hosts.qsize()) as pool:
        list(pool.map(one, names))
    while not hosts.empty():
        hosts.get().close()


if __name__ == "__main__":
    main()
