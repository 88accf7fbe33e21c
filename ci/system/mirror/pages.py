"""Runs the commands of the two pages in their order, with other ports. As the pages say, the copiers run beside the other commands."""
import os
import re
import subprocess
import urllib.request

from support.node import HOST, eventually, steady_port
from support.run import ROOT, say
from system.mirror.rig import Rig, kill, read, require


def commands(page: str, language: str, ports: dict[str, int]) -> list[str]:
    blocks = re.findall(rf"^ *```{language}\n(.*?)^ *```$", (ROOT / page).read_text(), re.M | re.S)
    return re.sub(r"(?<=:)9\d{3}\b", lambda port: str(ports[port[0]]), "".join(blocks)).splitlines()


def execute(rig: Rig, command: str, bootstrap: str) -> str:
    say(f"$ {command}")
    variables = os.environ | {"PATH": f"{rig.directory / 'bin'}:{os.environ['PATH']}", "HIGHWATER_BOOTSTRAP": bootstrap}
    done = subprocess.run(["bash", "-o", "pipefail", "-c", command], cwd=rig.directory, env=variables, stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, timeout=120)
    say((done.stderr + done.stdout).rstrip())
    require(done.returncode == 0, f"`{command}` exited with {done.returncode}")
    return done.stdout


def metrics(port: int) -> str:
    with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{HOST}:{port}/metrics", timeout=20) as page:
        return str(page.read().decode())


def run(rig: Rig) -> dict[str, object]:
    (rig.directory / "bin").mkdir()
    (rig.directory / "bin" / "highwater").symlink_to(rig.binary)
    kafka, node = rig.kafka(1)[0], rig.highwater("highwater", 1).nodes[1]
    cli, link = rig.cli(node.address), f"--source {kafka.address}"
    ports = {"9092": node.port, "9192": kafka.port, "9405": steady_port()}
    moving, consumed = commands("docs/moving-from-kafka.md", "sh", ports), []
    copiers: dict[str, subprocess.Popen[bytes]] = {}
    for command in moving:
        if command.endswith("# in its own terminal"):
            words = command.partition("#")[0].split()[1:]
            copiers[words[1]] = rig.spawn("copier", ["env", f"HIGHWATER_BOOTSTRAP={node.address}", rig.binary, *words])
            continue
        if command.endswith("--finish"):
            # The page says to stop this copier first, because it could fence the command.
            eventually("the record is copied back", lambda: read(kafka.address, "orders") == read(node.address, "orders"), 60)
            kill(copiers["back"])
        if command.endswith("# until the lag is 0"):
            rig.catch_up(cli, link)
            eventually("the lag metric", lambda: 'highwater_mirror_lag_records{topic="orders"} 0\n' in metrics(ports["9405"]))
        if "mirror release" in command:
            require(read(kafka.address, "orders") == read(node.address, "orders"), "the two clusters differ after the way back")
            shift_and_finish(rig, kafka.address, node.address, ports)
        printed = execute(rig, command, node.address)
        consumed += printed.split() if "--group billing" in command else []
    require(consumed == ["book", "lamp", "desk", "chair"], f"the group has read {consumed}")

    original, replacement = rig.highwater("original", 1).nodes[1], rig.highwater("replacement", 1).nodes[1]
    backing_up = commands("docs/backup.md", "sh", {"9092": original.port, "9192": replacement.port})
    outputs = [(command, execute(rig, command, original.address)) for command in backing_up]
    restored = [printed.split() for command, printed in outputs if " consume " in command]
    require(restored == [["book"], ["lamp", "desk"], ["book", "lamp"]], f"the consumers have read {restored}")
    return {"page_commands": len(moving) + len(backing_up)}


def shift_and_finish(rig: Rig, kafka: str, highwater: str, ports: dict[str, int]) -> None:
    """Stops the way back at the offset that the page's last procedure names, and follows that procedure."""
    rig.cli(kafka).run("produce orders", b"stray\n")
    rig.cli(highwater).run("produce orders", b"shelf\n")
    stopped = execute(rig, f"! highwater mirror back --source {kafka} --finish --quiet-period 1s 2>&1", highwater)
    require("orders-0 first differs at offset 4" in stopped, "the way back has not named the wrong offset")
    for command in commands("docs/moving-from-kafka.md", "bash", ports):
        execute(rig, command, highwater)
    require(read(kafka, "orders")[-1][2:] == read(highwater, "orders")[-1][2:], "the procedure has not copied the rest")
