"""kafka-python's integration tests, one process for each file."""
import pathlib
import re
import shutil
import tempfile

from support.cache import CACHE, locked, python
from support.run import say, sh

from system.client_suites.job import Job

PACKAGE = "kafka-python==3.0.12"
HOME = CACHE / PACKAGE.replace("==", "-")
PYTHON = ["crc32c==2.9.post0", "lz4==4.4.5", "py==1.11.0", "pytest==8.4.2", "pytest-mock==3.15.1", "pytest-timeout==2.4.0", "python-snappy==0.7.3",
          "zstandard==0.26.0"]
# The release that the client must recognize by the broker's APIs.
RELEASE = "4.3.0"

# The published sources lack this module. With a broker that runs already, these names are enough.
SERVICE = '''
class ExternalService:
    def __init__(self, host, port):
        self.host, self.port = host, port

    def open(self):
        pass

    close = dump_logs = open


class SpawnedService:
    pass
'''


def build():
    """Fetches the sources, once."""
    with locked("kafka-python.lock"):
        if (HOME / "ready").exists():
            return
        say("fetching kafka-python")
        shutil.rmtree(HOME, ignore_errors=True)
        with tempfile.TemporaryDirectory(dir=CACHE) as folder:
            sh(["python3", "-m", "pip", "download", "-q", "--no-deps", "--no-binary", ":all:", "-d", folder, PACKAGE], quiet=True)
            sh(["tar", "xzf", *pathlib.Path(folder).glob("*.tar.gz"), "-C", folder], quiet=True)
            shutil.move(next(one for one in pathlib.Path(folder).iterdir() if one.is_dir()), HOME)
        (HOME / "test" / "service.py").write_text(SERVICE)
        # Or Python's own package of that name is found first.
        (HOME / "test" / "__init__.py").touch()
        # The tests look for a broker of this release, though they start none.
        (HOME / "servers" / RELEASE / "kafka-bin").mkdir(parents=True)
        (HOME / "ready").touch()


def jobs(address, tests):
    interpreter = python(PYTHON)
    build()
    files = {}
    for test in tests:
        files.setdefault(test.name.split("::")[0], []).append(test.name)
    return [one(file, names, address, interpreter) for file, names in files.items()]


def one(file, names, address, interpreter):
    def read(text, _):
        # At the end there is a line for each test; an error in what follows a test comes after its pass.
        lines = re.findall(rf"^(PASSED|FAILED|ERROR|SKIPPED) test/integration/{file}\.py::(\S+)(?: - (.*))?", text, re.M)
        return {f"{file}::{test}": "" if verdict == "PASSED" else why or verdict.lower() for verdict, test, why in lines}

    chosen = [f"test/integration/{name.replace('::', '.py::', 1)}" for name in names]
    return Job(names, [interpreter, "-m", "pytest", "-q", "-rA", "--tb=short", "-p", "no:cacheprovider", "-o", "addopts=", "--timeout=60", *chosen],
               read, seconds=300, cwd=HOME,
               env={"KAFKA_URI": f"kafka://{address}", "KAFKA_VERSION": RELEASE, "PYTHONPATH": str(HOME), "PYTHONDONTWRITEBYTECODE": "1"})
