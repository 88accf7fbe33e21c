"""What the lanes install. Nothing of it goes into the repository."""
import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import venv

from support.run import Failed, say, sh

CACHE = pathlib.Path(os.environ.get("HIGHWATER_CACHE", pathlib.Path.home() / ".cache" / "highwater-ci")).resolve()

# Pinned: a lane that fails must fail because of us.
PYTHON = ["aiokafka[zstd]==0.14.0", "confluent-kafka==2.16.1", "kafka-python==3.0.12", "playwright==1.66.1",
          "prometheus-client==0.27.0", "pytest==9.2.0", "pytest-xdist==3.9.0"]


def locked(name="lock"):
    """Held while something is installed, for two lanes may run at once. What takes minutes has a lock of its own."""
    CACHE.mkdir(parents=True, exist_ok=True)
    lock = open(CACHE / name, "w")
    fcntl.flock(lock, fcntl.LOCK_EX)
    return lock


def python(packages=PYTHON):
    """A Python with these packages; by default the clients that the lanes use."""
    # A new list of packages is a new environment: none is ever half old.
    name = hashlib.sha256("\n".join([sys.version, *packages]).encode()).hexdigest()[:12]
    home = CACHE / f"python-{name}"
    with locked():
        if not (home / "ready").exists():
            shutil.rmtree(home, ignore_errors=True)
            venv.create(home, with_pip=True)
            sh([home / "bin" / "pip", "-q", "install", *packages], quiet=True)
            (home / "ready").touch()
    return home / "bin" / "python"


def inside(script):
    """Goes on in that Python, with the same arguments."""
    wanted = python()
    if pathlib.Path(sys.prefix) != wanted.parent.parent:
        os.execv(wanted, [str(wanted), str(script), *sys.argv[1:]])


def npm(package):
    """Folder of modules with that package, for NODE_PATH. The package is pinned: `name@version`."""
    home = CACHE / "npm" / package
    with locked():
        if not (home / "ready").exists():
            shutil.rmtree(home, ignore_errors=True)
            home.mkdir(parents=True)
            sh(["npm", "install", "--silent", "--no-audit", "--no-fund", "--prefix", home, package], quiet=True)
            (home / "ready").touch()
    return home / "node_modules"


def go_tool(package: str) -> pathlib.Path:
    """Builds a Go command, and returns its path. The package is pinned: `path@version`."""
    home = CACHE / "go-tools" / package
    binary = home / package.partition("@")[0].rpartition("/")[2]
    with locked():
        if not binary.exists():
            sh(["go", "install", package], {"GOBIN": str(home)}, quiet=True)
    return binary


def apt(needed, package, *options):
    """Installs a Debian package if this command, or file by its path, is missing."""
    if shutil.which(needed) or os.path.exists(needed):
        return
    say(f"installing {package} for `{needed}`")
    with locked():
        for words in (["apt-get", "update", "-qq"], ["apt-get", "install", "-y", "-qq", *options, package]):
            done = subprocess.run(words, capture_output=True, text=True, env=os.environ | {"DEBIAN_FRONTEND": "noninteractive"})
            if done.returncode:
                raise Failed(f"`{' '.join(words)}` failed: install {package} by hand, or run as root\n{done.stderr[-800:]}")


def debian_program(name: str, package: str) -> pathlib.Path:
    """Returns the path of a program from a Debian package. The package is only unpacked, so none of its services starts."""
    if found := shutil.which(name):
        return pathlib.Path(found)
    return debian_files(package, f"put `{name}` on the PATH") / "usr" / "bin" / name


def debian_files(package: str, remedy: str = "run `apt-get update` as root") -> pathlib.Path:
    """Unpacks a Debian package without its dependencies, and returns the directory."""
    home = CACHE / "debian" / package
    with locked():
        if not (home / "ready").exists():
            shutil.rmtree(home, ignore_errors=True)
            home.mkdir(parents=True)
            # Without root the package lists stay as they are, which may do.
            subprocess.run(["apt-get", "update", "-qq"], capture_output=True)
            done = subprocess.run(["apt-get", "download", "-qq", package], cwd=home, capture_output=True, text=True)
            if done.returncode:
                raise Failed(f"cannot download the Debian package {package}: {remedy}\n{done.stderr[-800:]}")
            sh(["dpkg-deb", "-x", next(home.glob("*.deb")), home], quiet=True)
            (home / "ready").touch()
    return home


def conda_program(name: str, package: str, version: str, *others: str, root: pathlib.Path = CACHE) -> pathlib.Path:
    """Returns the path of a program from a conda-forge package. `others` are installed beside it."""
    home = root / "conda" / "-".join([package, version, *others])
    with locked():
        if not (home / "ready").exists():
            if not shutil.which("micromamba"):
                raise Failed(f"install micromamba, which fetches {package}")
            shutil.rmtree(home, ignore_errors=True)
            sh(["micromamba", "create", "-q", "-y", "-p", home, "-c", "conda-forge", f"{package}={version}", *others], quiet=True)
            (home / "ready").touch()
    return home / "bin" / name


def older_python(version: str, packages: list[str]) -> pathlib.Path:
    """Returns a Python from conda-forge with these packages, for a client that has no wheel for a current Python."""
    home = CACHE / "-".join(["python", version, *packages])
    with locked():
        if not (home / "ready").exists():
            if not shutil.which("micromamba"):
                raise Failed(f"install micromamba, which fetches Python {version} for {' '.join(packages)}")
            shutil.rmtree(home, ignore_errors=True)
            sh(["micromamba", "create", "-q", "-y", "-p", home, "-c", "conda-forge", f"python={version}", "pip"], quiet=True)
            sh([home / "bin" / "python", "-m", "pip", "-q", "install", *packages], quiet=True)
            (home / "ready").touch()
    return home / "bin" / "python"
