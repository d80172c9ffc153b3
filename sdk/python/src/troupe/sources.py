"""The application's source files: which version is loaded, and whether the disk has another.

Installed packages are not part of the application, unless the command line names them.
"""

from __future__ import annotations

import os
import py_compile
import sys
from collections.abc import Iterable
from contextlib import suppress
from hashlib import blake2b
from importlib.machinery import SourceFileLoader
from importlib.util import cache_from_source
from pathlib import Path
from types import BuiltinFunctionType, CodeType, FunctionType, ModuleType

_LIBRARIES = tuple(os.path.dirname(file) + os.sep for file in (__file__, py_compile.__file__))
_INSTALLED = ("/site-packages/", "/dist-packages/")
_SHORT_DIGEST = 4  # bytes, so that those of 7,000 files fit into one environment variable
_CHECKED_HASH = b"\x03\0\0\0"  # the flags of a .pyc file that is compared with its source (PEP 552)


def logical_directory() -> str:
    """Return the working directory with its symbolic links, as far as $PWD has them."""
    path = os.environ.get("PWD", "")
    with suppress(OSError):
        if os.path.isabs(path) and os.path.samefile(path, "."):
            return path
    return os.getcwd()


def is_library(file: str) -> bool:
    """Tell whether a file belongs to Python, to this SDK or to an installed package."""
    return file.startswith(_LIBRARIES) or any(part in file for part in _INSTALLED)


def _short_digests(file: str, digest: bytes) -> tuple[str, str]:
    path = blake2b(os.fsencode(file), digest_size=_SHORT_DIGEST).hexdigest()
    return path, digest[:_SHORT_DIGEST].hex()


def _digest(file: str) -> bytes:
    return blake2b(Path(file).read_bytes(), digest_size=16).digest()


def _has_checked_cache(file: str) -> bool:
    with suppress(OSError), open(cache_from_source(file), "rb") as cache:
        return cache.read(8)[4:] == _CHECKED_HASH
    return False


class Sources:
    """The files that the application has imported."""

    def __init__(self, names: list[str], directory: str) -> None:
        """Note where links lead now. ``names`` are the files and modules of the command line."""
        self._packages = {name.partition(".")[0] for name in names}
        self._digests: dict[str, bytes] = {}
        self._modules: set[str] = set()
        self._verdicts: dict[str, tuple[tuple[int, ...], bool]] = {}
        self._links: dict[Path, Path] = {}  # from resolved paths to the paths as given
        for name in (".", *names):
            path = Path(directory, name)
            for part in (path, *path.parents):
                resolved = Path(os.path.realpath(part))
                if resolved != part:
                    self._links.setdefault(resolved, part)

    def record_imports(self) -> None:
        """Record the application's modules from now on, and never run outdated bytecode for them.

        Python trusts a .pyc file if the source has the same size and time in seconds, which is true
        after a quick edit or a reproducible build. Such files are replaced with hash-based ones.
        """
        usual = SourceFileLoader.get_code

        def get_code(loader: SourceFileLoader, fullname: str) -> CodeType | None:
            file = loader.path
            if is_library(file) and loader.name.partition(".")[0] not in self._packages:
                return usual(loader, fullname)
            self._add(file)
            self._modules.add(loader.name)
            if not sys.dont_write_bytecode and not _has_checked_cache(file):
                with suppress(OSError):
                    mode = py_compile.PycInvalidationMode.CHECKED_HASH
                    py_compile.compile(file, invalidation_mode=mode, quiet=2)
            if _has_checked_cache(file):
                return usual(loader, fullname)
            return loader.source_to_code(loader.get_data(file), file)

        # Import hooks that subclass the loader keep their own compilation and cache.
        def dispatch(self: SourceFileLoader, fullname: str) -> CodeType | None:
            return (get_code if type(self) is SourceFileLoader else usual)(self, fullname)

        setattr(SourceFileLoader, "get_code", dispatch)  # noqa: B010

    def _add(self, file: str) -> None:
        path = Path(file).absolute()
        place = next(
            (
                self._links[part] / path.relative_to(part)
                for part in (path, *path.parents)
                if part in self._links
            ),
            path,
        )
        with suppress(OSError):
            self._digests.setdefault(str(place), _digest(file))

    def version(self, kind_files: Iterable[str]) -> str:
        """Return a short hash of the files' contents, including those that define the kinds."""
        for file in kind_files:
            self._add(file)
        return blake2b(b"".join(sorted(set(self._digests.values()))), digest_size=4).hexdigest()

    def packages(self) -> str:
        """Return a short hash of the versions of the installed packages that the modules import.

        What these import in turn can depend on the machine, and is left out.
        """
        names: set[str] = set()
        for module in map(sys.modules.get, self._modules.copy()):
            for value in list(getattr(module, "__dict__", {}).values()):
                if type(value) is ModuleType:
                    names.add(value.__name__.partition(".")[0])
                elif issubclass(type(value), (type, FunctionType, BuiltinFunctionType)):
                    names.add(str(value.__module__).partition(".")[0])
        files = {name: str(getattr(sys.modules.get(name), "__file__", "")) for name in names}
        used = [name for name in names - {__package__} if any(p in files[name] for p in _INSTALLED)]
        if not used:
            return ""
        from importlib import metadata

        owners = metadata.packages_distributions()
        versions = {f"{of} {metadata.version(of)}" for name in used for of in owners.get(name, ())}
        return blake2b(" ".join(sorted(versions)).encode(), digest_size=4).hexdigest()

    def digests(self) -> set[str]:
        """Return short hashes of the path and of the content of each file that is recorded so far."""
        return {each for entry in self._digests.copy().items() for each in _short_digests(*entry)}

    def find_changed(self, digests: set[str]) -> str | None:
        """Return a file that another process, which had these ``digests``, loaded with other content."""
        for file, digest in self._digests.copy().items():
            path, content = _short_digests(file, digest)
            if path in digests and content not in digests:
                return file
        return None

    def changed_ms(self) -> int:
        """Return when a recorded file, or a link in its path, was last changed."""
        files = set(map(Path, self._digests.copy()))
        links = filter(os.path.islink, {parent for file in files for parent in file.parents})
        latest_ns = 0
        for path in *files, *map(Path.resolve, files), *links:
            with suppress(OSError):
                latest_ns = max(latest_ns, path.lstat().st_ctime_ns)
        return latest_ns // 1_000_000

    def are_stale(self) -> bool:
        """Tell whether a new worker would load other code. Reads only files that were touched."""
        return any(self._differs(*entry) for entry in self._digests.copy().items())

    def _differs(self, file: str, digest: bytes) -> bool:
        try:
            stat = os.stat(file)
            stamp = stat.st_ino, stat.st_size, stat.st_mtime_ns, stat.st_ctime_ns
            if file not in self._verdicts or self._verdicts[file][0] != stamp:
                self._verdicts[file] = stamp, _digest(file) != digest
        except OSError:
            return True
        return self._verdicts[file][1]
