"""Code reads typed values, never the product's own sentences: see docs/contributing/decisions/engine.md."""

import re
from pathlib import Path

SOURCES = Path(__file__).resolve().parents[2] / "Sources"
# A search for a literal with two words, or any search in a field that holds a sentence.
SEARCH = r"(?:hasPrefix|hasSuffix|contains|includes|startsWith|endsWith)\(|(?:range|firstRange)\(of: "
READS_A_SENTENCE = re.compile(
    rf'''\.(?:{SEARCH})"[^"]*[a-z]{{2}} [a-z]{{2}}|\.(?:reason|sentence|fact|rollout|next)\??\.(?:{SEARCH})"''')
# These read the texts of other programs or of released versions, which cannot be reworded here.
READERS = {
    "StoreClient/EtcdClient/EtcdError+Reason.swift",
    "DataModel/LaunchRecords/Causes/ReleasedSentences.swift",
    "Clients/BackupBucket/BucketRefusal.swift",
    "Engine/Notifications/Channels/MailOutcome.swift",
    "FileFormats/AssemblyFile/Reading/YAMLDocument.swift",
    "Clouds/ClusterPlanning/Servers/ShellFailure.swift",
    "Clouds/Provisioners/OpenStack/OpenStackError.swift",
    "FileFormats/TOSCA/Syntax/Composer.swift",
    "Agent/Ingress/HAProxy.swift",
    "Agent/Git/GitFailure.swift",
    "Agent/Volumes/Restic.swift",
    "Operations/Deployments/Git/ForgeAPI+Answers.swift",
    "Agent/Containers/Docker/ContainerEngine+Storage.swift",
    "Agent/Containers/Docker/UnreachableRegistry.swift",
    "Agent/Containers/ImagePull.swift",
    "Benchmarks/StoreBenchmark/StalledSyncs.swift",
}


def test_no_code_searches_a_sentence() -> None:
    found = [
        f"{file.relative_to(SOURCES)}:{number}: {line.strip()}"
        for file in sorted([*SOURCES.rglob("*.swift"), *SOURCES.rglob("*.js")])
        if str(file.relative_to(SOURCES)) not in READERS
        for number, line in enumerate(file.read_text().splitlines(), 1)
        if READS_A_SENTENCE.search(line)
    ]
    assert not found, f"read a typed value, or list a reader of another program's text in READERS: {found}"


def test_such_a_search_is_found() -> None:
    assert READS_A_SENTENCE.search('if text.hasPrefix("it was launched") {')
    assert READS_A_SENTENCE.search('if (problem.next.includes("--without-data")) {')
    assert not READS_A_SENTENCE.search('if key.hasPrefix("/megam/") {')
