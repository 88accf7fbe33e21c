"""rsyslog relays one topic to another with imkafka and omkafka, with Snappy. Its version is the distribution's."""
import json
import subprocess

from support.cache import debian_files
from support.run import say
from system.applications.rig import Rig

PACKAGES = ["rsyslog", "rsyslog-kafka", "libestr0", "libfastjson4", "librdkafka1"]
CONFIG = """
module(load="imkafka")
module(load="omkafka")
template(name="raw" type="string" string="%rawmsg%")
ruleset(name="relay") {{
  action(type="omkafka" broker={brokers} topic="out" template="raw" partitions.auto="on" confParam=["compression.codec=snappy"]
         resubmitOnFailure="on" action.resumeRetryCount="-1" action.resumeInterval="1")
}}
input(type="imkafka" broker={brokers} topic="in" consumergroup="rsyslog" confParam=["auto.offset.reset=earliest"] ruleset="relay")
"""


def run(rig: Rig) -> None:
    roots = [debian_files(package) for package in PACKAGES]
    libraries = [directory for root in roots for directory in root.glob("usr/lib/*-linux-*")]
    variables = {"LD_LIBRARY_PATH": ":".join(map(str, libraries))}
    modules = ":".join(str(directory / "rsyslog") for directory in libraries)
    rsyslogd = roots[0] / "usr" / "sbin" / "rsyslogd"
    say(subprocess.check_output([rsyslogd, "-v"], env=variables, text=True).splitlines()[0])
    rig.create_topics("in", "out")
    config = rig.directory / "rsyslog.conf"
    config.write_text(CONFIG.format(brokers=json.dumps(rig.address.split(","))))
    rig.spawn("rsyslog", [rsyslogd, "-n", "-iNONE", "-f", config, "-M", modules], variables)
    rig.exercise(rig.topic_input("in"), [rig.topic_output("out")])
