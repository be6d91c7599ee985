"""Builds the runtime image from dist/target/elanus, and packs it as an archive, wheels and Maven artifacts. See decision 0025.

dist/release.sh runs it. It uses only the standard library, so that a release needs no Python environment.
"""
import base64
import hashlib
import json
import os
import platform
import re
import shutil
import subprocess
import sys
import tarfile
import time
import zipfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
TARGET = ROOT / "dist/target"
OUT = TARGET / "release"
VERSION = re.search("<version>(.*)</version>", (ROOT / "bom/pom.xml").read_text())[1]
WHEEL_VERSION = VERSION.replace("-SNAPSHOT", ".dev0")
SYSTEM, MACHINE = platform.system().lower(), platform.machine().replace("arm64", "aarch64")
PLATFORM = f"{SYSTEM}-{MACHINE}"
# The modification time of the jars, which the Python package and RuntimeImage restore for the AOT cache.
RECORDED = 1767225600

# What the server and its libraries use, and the tools for diagnosing a running server.
MODULES = """java.base java.compiler java.instrument java.logging java.management java.naming java.net.http java.security.jgss
    java.security.sasl java.sql java.xml jdk.charsets jdk.incubator.vector jdk.jcmd jdk.jfr jdk.management jdk.naming.dns jdk.net
    jdk.security.auth jdk.unsupported jdk.zipfs""".split()
# The parsers of documents need java.desktop, which would not fit into the core wheel, so that extra has a runtime of its own.
DOCUMENT_MODULES = "java.desktop java.logging java.management java.naming java.sql java.xml.crypto jdk.charsets jdk.unsupported".split()
# The jars of the optional extras, by their path in the build. The cluster's adapters stay in the core, because they declare settings.
EXTRAS = {"cluster": "cluster/(?!elanus-)",
          "cloud": "cloud/",
          "documents": "documents/",
          "models": r"(onnxruntime|tokenizers|api)-\d",
          "languages": "icu4j|jieba-analysis|language-detector|lucene-analysis-(kuromoji|nori)"}
# For each platform: the paths of its native code in the jars, and its name and architecture in a Maven profile.
PLATFORMS = {"linux-x86_64": (r"linux(64|[-/](x86_64|amd64|x64))[/.]", "linux", "amd64"),
             "linux-aarch64": (r"linux[-/]aarch64[/.]", "linux", "aarch64"),
             "darwin-aarch64": (r"(osx|darwin|mac)[-/](aarch64|arm64)[/.]", "mac os x", "aarch64")}
NATIVE = re.compile(r"\.(so|dll|dylib|jnilib)$")
# Signatures, debug symbols, and large packages that embedded/core omits too.
UNUSED = re.compile(r"""^META-INF/\w+\.(SF|RSA|DSA)$ | \.dSYM/ | \.proto$
    | org/bouncycastle/(crypto/engines|jcajce/provider|jce/provider|pqc)/ | ^META-INF/services/java\.security\.Provider$
    | ^com/google/(api|apps|cloud|geo|logging|longrunning|shopping|type)/
    | ^io/grpc/(binarylog|channelz)/ | ^org/eclipse/jgit/(api|diff|dircache|internal/storage|merge|revwalk|transport|treewalk)/""", re.VERBOSE)
NO_SIGNATURE = re.compile(r"(?!META-INF/\w+\.(SF|RSA|DSA)$)")
UNUSED_JARS = re.compile("prometheus-metrics-exposition-formats")


def say(step):
    print(f"release: {step}", file=sys.stderr, flush=True)


def files_in(directory):
    return sorted(path for path in directory.rglob("*") if path.is_file())


def sha256(path):
    return hashlib.sha256(path.read_bytes()).hexdigest()


def write_zip(path, entries, compression=zipfile.ZIP_STORED):
    """Writes `entries`, a dictionary from names to bytes or paths."""
    path.parent.mkdir(parents=True, exist_ok=True)
    with zipfile.ZipFile(path, "w") as archive:
        for name, content in entries.items():
            entry, is_file = zipfile.ZipInfo(name, time.gmtime(RECORDED)[:6]), isinstance(content, Path)
            entry.external_attr = (0o100755 if is_file and os.access(content, os.X_OK) else 0o100644) << 16
            archive.writestr(entry, content.read_bytes() if is_file else content, compression)
    os.utime(path, (RECORDED, RECORDED))
    return path


def is_needed(entry):
    is_foreign = NATIVE.search(entry) and PLATFORM in PLATFORMS and not re.search(PLATFORMS[PLATFORM][0], entry.lower())
    return not is_foreign and not UNUSED.search(entry)


def repack(jar, target, keeps=is_needed):
    """Stores the entries without compression: a jar that is compressed as a whole is about a third smaller."""
    with zipfile.ZipFile(jar) as source:
        entries = {name: source.read(name) for name in source.namelist() if keeps(name)}
        if any(name.endswith(".SF") for name in source.namelist()):  # The sections of its manifest are digests.
            entries["META-INF/MANIFEST.MF"] = entries["META-INF/MANIFEST.MF"].split(b"\r\n\r\n")[0] + b"\r\n"
    write_zip(target, entries)


def copy_libraries(image, extra):
    """Copies the jars of an extra, or those of none if it is empty."""
    built = TARGET / "elanus/lib"
    for jar in built.rglob("*.jar"):
        path = jar.relative_to(built)
        if extra == next((name for name, jars in EXTRAS.items() if re.match(jars, str(path))), "") and not UNUSED_JARS.match(jar.name):
            # Encrypted documents need the ciphers that the server omits, and Google's client the package com.google.api.
            repack(jar, image / "lib" / extra / jar.name, NO_SIGNATURE.match if extra in ("cloud", "documents") else is_needed)


def link_runtime(runtime, modules):
    # Debian's JDK has 600 MB of native debug symbols.
    subprocess.run([Path(os.environ["JAVA_HOME"], "bin/jlink"), "--add-modules", ",".join(modules), "--strip-java-debug-attributes",
                    "--exclude-files=**.debuginfo", "--no-header-files", "--no-man-pages", "--output", runtime], check=True)


def build_image(image):
    say("libraries")
    (image / "bin").mkdir(parents=True)
    shutil.copy(ROOT / "bin/elanus", image / "bin")
    shutil.copytree(ROOT / "deploy/monitoring", image / "monitoring")
    for name in "LICENSE", "CHANGELOG.md":
        shutil.copy(ROOT / name, image)
    copy_libraries(image, "")

    say("Java runtime")
    runtime = image / "runtime"
    link_runtime(runtime, MODULES)
    # The JDK's default class data archive, without which the launcher's own JVM takes several times as long.
    subprocess.run([runtime / "bin/java", "-Xshare:dump"], check=True, stdout=subprocess.DEVNULL)

    say("AOT cache")
    with open(TARGET / "release-training.log", "w") as log:
        if subprocess.call([image / "bin/elanus", "train"], env={**os.environ, "ELANUS_JAVA_HOME": str(runtime)}, stdout=log, stderr=log):
            sys.exit(f"release: the training run failed; see {log.name}")
    # A second copy of RocksDB's library would not fit into the wheel, and it is extracted quickly from a jar without compression.
    shutil.rmtree(image / "aot/native")
    for extra in EXTRAS:
        copy_libraries(image, extra)
    link_runtime(image / "lib/documents/runtime", DOCUMENT_MODULES)
    write_inventory(image)
    subprocess.run(["chmod", "-R", "u+w,a+rX", image], check=True)


def write_inventory(image):
    """Writes the third-party notices and a CycloneDX SBOM."""
    def component(name, version, licenses, **more):
        return {"type": "library", "name": name, "version": version, "licenses": [{"license": {"name": each}} for each in licenses], **more}

    java = re.search('JAVA_VERSION="(.*)"', (image / "runtime/release").read_text())[1]
    components = [component("openjdk", java, ["GPL-2.0-only WITH Classpath-exception-2.0"], purl=f"pkg:generic/openjdk@{java}")]
    for name, license_name in ("preact", "MIT"), ("htm", "Apache-2.0"), ("uplot", "MIT"), ("papaparse", "MIT"), ("umap-js", "Apache-2.0"):
        version = re.search(f"<{name}.version>(.*)</", (ROOT / "pom.xml").read_text())[1]
        components.append(component(name, version, [license_name], purl=f"pkg:npm/{name}@{version}"))
    notices = [(ROOT / "dist/NOTICE").read_text()]
    # The list covers every module, and so has versions that lost the dependency mediation.
    for line in (TARGET / "THIRD-PARTY.txt").read_text(encoding="utf-8").splitlines():
        listed = re.match(r"\s*\((.*?)\) [^(].*\(([^: ]+):([^: ]+):([^: ]+) - ", line)
        if listed and any(image.glob(f"lib/**/{listed[3]}-{listed[4]}*.jar")):
            licenses, group, name, version = listed.groups()
            notices.append(line.strip())
            components.append(component(name, version, licenses.split(") ("), group=group, purl=f"pkg:maven/{group}/{name}@{version}"))
    (image / "NOTICE").write_text("\n".join(notices) + "\n", encoding="utf-8")
    sbom = {"bomFormat": "CycloneDX", "specVersion": "1.6", "version": 1, "components": components,
            "metadata": {"component": component("elanus", VERSION, ["Apache-2.0"], type="application")}}
    (OUT / f"{image.name}.cdx.json").write_text(json.dumps(sbom, indent=1) + "\n")


def wheel_tag(files):
    """Returns the tag of the oldest system that has the C library which the native code among `files` was linked against."""
    if SYSTEM == "darwin":
        return f"py3-none-macosx_14_0_{platform.machine()}"
    minors = [int(minor) for file in files if file.suffix in (".so", ".jar") for minor in re.findall(rb"GLIBC_2\.(\d+)", file.read_bytes())]
    return f"py3-none-manylinux_2_{max([17, *minors])}_{MACHINE}"


def metadata_of(name: str, summary: str) -> list[str]:
    return ["Metadata-Version: 2.2", f"Name: {name}", f"Version: {WHEEL_VERSION}", f"Summary: {summary}", "Requires-Python: >=3.15",
            "License: Apache-2.0; see NOTICE for the bundled software"]


def core_metadata() -> list[str]:
    return metadata_of("elanus", "A vector database for Milvus clients, with its own Java runtime")


def build_wheel(image, extra, offered_extras=EXTRAS):
    """Packs the files of an extra, or all others and the Python package. The wheels install into the same directory."""
    files = [file for file in files_in(image) if extra == next((name for name in EXTRAS if image / "lib" / name in file.parents), "")]
    name, tag = f"elanus_{extra}".rstrip("_"), wheel_tag(files)
    info = f"{name}-{WHEEL_VERSION}.dist-info"
    entries = {f"elanus/image/{file.relative_to(image)}": file for file in files}
    if extra:
        metadata = [*metadata_of(f"elanus-{extra}", f"The {extra} extra of Elanus"), f"Requires-Dist: elanus=={WHEEL_VERSION}"]
        if extra == "cloud":  # They share libraries.
            metadata.append(f"Requires-Dist: elanus-cluster=={WHEEL_VERSION}")
    else:
        metadata = core_metadata()
        for each in offered_extras:
            metadata += [f"Provides-Extra: {each}", f'Requires-Dist: elanus-{each}=={WHEEL_VERSION}; extra == "{each}"']
        entries |= {f"elanus/{file.name}": file for file in sorted((ROOT / "dist/python/elanus").iterdir()) if file.is_file()}
        entries[f"{info}/entry_points.txt"] = (b"[console_scripts]\nelanus = elanus.__main__:main\n"
                                               b"[pytest11]\nelanus = elanus.pytest_plugin\n")
    entries |= {f"{info}/LICENSE": image / "LICENSE", f"{info}/NOTICE": image / "NOTICE",
                f"{info}/METADATA": "\n".join([*metadata, ""]).encode(),
                f"{info}/WHEEL": f"Wheel-Version: 1.0\nGenerator: elanus\nRoot-Is-Purelib: false\nTag: {tag}\n".encode()}
    record = ""
    for entry, content in entries.items():
        data = content.read_bytes() if isinstance(content, Path) else content
        record += f"{entry},sha256={base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip('=')},{len(data)}\n"
    entries[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()
    return write_zip(OUT / f"{name}-{WHEEL_VERSION}-{tag}.whl", entries, zipfile.ZIP_DEFLATED)


def publish_to_maven(wheels):
    """Adds elanus-runtime, whose jars wrap the wheels, and elanus-process, which depends on that of the user's platform."""
    def coordinates(artifact):
        return f"<groupId>io.elanus</groupId><artifactId>{artifact}</artifactId><version>{VERSION}</version>"

    def write_pom(artifact, body):
        directory = OUT / f"maven/io/elanus/{artifact}/{VERSION}"
        directory.mkdir(parents=True)
        (directory / f"{artifact}-{VERSION}.pom").write_text(
            f'<project xmlns="http://maven.apache.org/POM/4.0.0">\n<modelVersion>4.0.0</modelVersion>\n{coordinates(artifact)}\n'
            f"<licenses><license><name>Apache-2.0</name></license></licenses>\n{body}\n</project>\n")
        return directory

    runtime = write_pom("elanus-runtime", "<packaging>pom</packaging>")
    for extra, wheel in wheels.items():
        classifier = f"{PLATFORM}-{extra}".rstrip("-")
        write_zip(runtime / f"elanus-runtime-{VERSION}-{classifier}.jar",
                  {f"elanus-runtime/{classifier}.whl": wheel, f"elanus-runtime/{classifier}.sha256": sha256(wheel).encode()})
    profiles = "".join(
        f"<profile><id>{name}</id><activation><os><name>{system}</name><arch>{arch}</arch></os></activation><dependencies><dependency>"
        f"{coordinates('elanus-runtime')}<classifier>{name}</classifier><scope>runtime</scope></dependency></dependencies></profile>\n"
        for name, (_, system, arch) in PLATFORMS.items())
    process = write_pom("elanus-process", f"<profiles>\n{profiles}</profiles>")
    for jar in (ROOT / "embedded/process/target").glob(f"elanus-process-{VERSION}*.jar"):
        shutil.copy(jar, process)
    for file in files_in(runtime) + files_in(process):
        Path(f"{file}.sha1").write_text(hashlib.sha1(file.read_bytes()).hexdigest())


def main():
    image = OUT / f"elanus-{VERSION}-{PLATFORM}"
    build_image(image)
    if "--core-wheel" in sys.argv:
        # It offers no extras, because pip would look for their wheels in a public index, where the names are not ours.
        print(build_wheel(image, "", offered_extras=()))
        shutil.rmtree(image)
        return
    if "--archive-only" not in sys.argv:
        say("wheels")
        publish_to_maven({extra: build_wheel(image, extra) for extra in ["", *EXTRAS]})
    say("archive")
    with tarfile.open(f"{image}.tar.gz", "w:gz", compresslevel=6) as archive:
        archive.add(image, image.name)
    shutil.rmtree(image)
    checksums = "".join(f"{sha256(file)}  {file.name}\n" for file in sorted(OUT.iterdir()) if file.is_file())
    (OUT / "SHA256SUMS").write_text(checksums)
    print(archive.name)


if __name__ == "__main__":
    main()
