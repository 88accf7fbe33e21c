"""Compares the codec with Kafka's message classes, for values that are decoded in one version and encoded in another."""
import pathlib
import re
import subprocess
import tempfile

from support import cargo, kafka
from support.run import ROOT, Failed, lane, sh

# The release of core/schemas.
KAFKA = "4.4.0"
PACKAGE = "--package=highwater-codegen"
# A field that Highwater has added to one of Kafka's messages, with the fields of its struct.
OWN_FIELD = re.compile(r"^( +)\w+:.*, highwater\b.*\n(?:\1 .*\n)*", re.M)


def copy_kafkas_schemas(root: pathlib.Path) -> None:
    """Copies the schemas without Highwater's own messages and fields, because Kafka's classes cannot judge those."""
    for schema in (ROOT / "core" / "schemas" / "kafka").rglob("*.wire"):
        copy = root / schema.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(OWN_FIELD.sub("", schema.read_text()))


def crossing() -> dict[str, int]:
    sh(["cargo", "build", "--locked", "-q", PACKAGE], cargo.ENVIRONMENT)
    with tempfile.TemporaryDirectory(prefix="highwater-crossing-") as directory:
        copy_kafkas_schemas(pathlib.Path(directory))
        samples = subprocess.check_output([cargo.TARGET / "debug" / "highwater-codegen", "--root", directory, "sample"])
        path = pathlib.Path(directory, "crossings")
        with open(path, "wb") as file:
            command = ["java", "-cp", kafka.classpath(KAFKA), ROOT / "ci" / "tools" / "golden" / "Golden.java", "cross"]
            if subprocess.run(command, input=samples, stdout=file, check=False).returncode:
                raise Failed("Golden.java failed: see above")
        tests = cargo.test(PACKAGE, "--test=codegen", "--", "--ignored", "values_cross_versions_as_in_kafka", env={"CROSSINGS": str(path)})
        return {"tests": tests, "crossings": path.read_bytes().count(b"\n")}


if __name__ == "__main__":
    lane("crossing", crossing)
