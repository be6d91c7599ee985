"""The build backend (PEP 517) with which pip installs the core package from a checkout or a Git URL. dist/release.sh does the work."""
import shutil
import subprocess
from pathlib import Path

from package import ROOT, WHEEL_VERSION, core_metadata


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: str | None = None) -> str:
    output = subprocess.run([ROOT / "dist/release.sh", "--core-wheel"], check=True, stdout=subprocess.PIPE, text=True).stdout
    return Path(shutil.copy(output.splitlines()[-1], wheel_directory)).name


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    """Packs the current commit, and so needs a Git checkout."""
    name = f"elanus-{WHEEL_VERSION}"
    archive, metadata = Path(sdist_directory, f"{name}.tar.gz").absolute(), "\n".join([*core_metadata(), ""])
    subprocess.run(["git", "-C", ROOT, "archive", f"--prefix={name}/", f"--add-virtual-file={name}/PKG-INFO:{metadata}",
                    f"--output={archive}", "HEAD"], check=True)
    return archive.name
