"""Builds the API documentation, with warnings as errors."""
from support import cargo
from support.run import lane, sh


def rustdoc() -> dict[str, int]:
    # RUSTDOCFLAGS would replace the flags in .cargo/config.toml, whereas --config adds to them.
    # Links to private items are allowed, because they work in an editor.
    flags = 'build.rustdocflags=["-Dwarnings", "-Arustdoc::private_intra_doc_links"]'
    sh(["cargo", "doc", "--locked", "-q", "--workspace", "--no-deps", "--keep-going", "--config", flags], cargo.ENVIRONMENT)
    return {}


if __name__ == "__main__":
    lane("rustdoc", rustdoc)
