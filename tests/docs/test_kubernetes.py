"""The manifest for KubeRay has only fields that KubeRay knows, and the versions of this checkout.

KubeRay's own schema is not part of this repository. `FIELDS` states what the manifest needs of it.
To use the schema itself, name a copy of `ray.io_rayjobs.yaml`, which is in KubeRay's folder
helm-chart/kuberay-operator/crds:

    KUBERAY_SCHEMA=ray.io_rayjobs.yaml pytest tests/docs/test_kubernetes.py
"""

import os
import re
import shlex
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import jsonschema
import pytest
import yaml
from ray.autoscaler._private.kuberay.autoscaling_config import (
    _derive_autoscaling_config_from_ray_cr,
)

from experiments import __version__
from experiments.jobs.head_folder import DEFAULT_PARENT
from experiments.suite import load_suite
from tests.docs.pages import read
from tests.support.cloud import assert_scales_from_zero

FOLDER = Path(__file__).parents[2] / "docs" / "cluster" / "kubernetes"
MANIFEST, CLAIM = yaml.safe_load_all((FOLDER / "rayjob.yaml").read_text())
_CLUSTER = MANIFEST["spec"]["rayClusterSpec"]
PODS = [each["template"] for each in (_CLUSTER["headGroupSpec"], *_CLUSTER["workerGroupSpecs"])]
SCHEMA = os.environ.get("KUBERAY_SCHEMA")

# The type of each field. `object` is a mapping with keys of one's own.
_TEMPLATE = {
    "metadata": object,
    "spec": {
        "affinity": {
            "podAntiAffinity": {
                "requiredDuringSchedulingIgnoredDuringExecution": [
                    {"topologyKey": str, "labelSelector": {"matchLabels": object}}
                ]
            }
        },
        "hostNetwork": bool,
        "dnsPolicy": str,
        "securityContext": {"fsGroup": int},
        "volumes": [{"name": str, "persistentVolumeClaim": {"claimName": str}}],
        "containers": [
            {
                "name": str,
                "image": str,
                "imagePullPolicy": str,
                "env": [{"name": str, "value": str, "valueFrom": {"fieldRef": {"fieldPath": str}}}],
                "resources": {"requests": object, "limits": object},
                "volumeMounts": [{"name": str, "mountPath": str}],
            }
        ],
    },
}
_GROUP = {"labels": object, "rayStartParams": object, "template": _TEMPLATE}
FIELDS: Mapping[str, Any] = {
    "entrypoint": str,
    "shutdownAfterJobFinishes": bool,
    "rayClusterSpec": {
        "rayVersion": str,
        "authOptions": {"mode": str},
        "enableInTreeAutoscaling": bool,
        "autoscalerOptions": {"version": str, "idleTimeoutSeconds": int},
        "headGroupSpec": _GROUP,
        "workerGroupSpecs": [
            {**_GROUP, "groupName": str, "replicas": int, "minReplicas": int, "maxReplicas": int}
        ],
    },
}


def wrong_fields(value: Any, expected: Any, path: str = "spec") -> Iterator[str]:
    """Yield the path of each field that is unknown or has another type."""
    if isinstance(expected, Mapping) and isinstance(value, Mapping):
        for key, each in value.items():
            yield from wrong_fields(each, expected.get(key), f"{path}.{key}")
    elif isinstance(expected, list) and isinstance(value, list):
        for each in value:
            yield from wrong_fields(each, expected[0], f"{path}[]")
    elif not isinstance(expected, type) or not isinstance(value, expected):
        yield path


def test_every_field_is_known_to_kuberay() -> None:
    assert (MANIFEST["apiVersion"], MANIFEST["kind"]) == ("ray.io/v1", "RayJob")
    assert [*wrong_fields(MANIFEST["spec"], FIELDS)] == []


def test_a_wrong_field_is_found() -> None:
    spec = {"entrypoint": 1, "rayClusterSpec": {"headGroupSpec": {"label": {}}}}
    found = [*wrong_fields(spec, FIELDS)]
    assert found == ["spec.entrypoint", "spec.rayClusterSpec.headGroupSpec.label"]


@pytest.mark.system
@pytest.mark.skipif(not SCHEMA, reason="KUBERAY_SCHEMA does not name KubeRay's schema")
def test_kuberays_own_schema_accepts_the_manifest() -> None:
    definition = yaml.safe_load(Path(str(SCHEMA)).read_text())
    versions = {each["name"]: each["schema"] for each in definition["spec"]["versions"]}
    schema = versions["v1"]["openAPIV3Schema"]
    schema["properties"]["metadata"] = {"required": ["name"]}  # Kubernetes defines the rest.
    jsonschema.validate(MANIFEST, refuse_unknown(schema))


def refuse_unknown(schema: Any) -> Any:
    """Return a schema that refuses unknown fields, which Kubernetes would silently drop."""
    if isinstance(schema, list):
        return [refuse_unknown(each) for each in schema]
    if not isinstance(schema, dict):
        return schema
    is_closed = "properties" in schema and "additionalProperties" not in schema
    closed = {"additionalProperties": False} if is_closed else {}
    return {**{key: refuse_unknown(each) for key, each in schema.items()}, **closed}


def test_the_job_runs_a_built_in_suite_on_the_cluster() -> None:
    program, command, suite, *options = shlex.split(MANIFEST["spec"]["entrypoint"])
    assert (program, command, options[:2]) == ("paxoscope", "run", ["--address", "auto"])
    replicas = MANIFEST["spec"]["rayClusterSpec"]["workerGroupSpecs"][0]["maxReplicas"]
    assert {config.replicas for config in load_suite(suite).points()} == {replicas}


def test_the_results_of_the_job_and_of_later_jobs_outlive_the_head() -> None:
    head = PODS[0]["spec"]
    (volume,), (mount,) = head["volumes"], head["containers"][0]["volumeMounts"]
    assert CLAIM["kind"] == "PersistentVolumeClaim"
    assert volume["persistentVolumeClaim"]["claimName"] == CLAIM["metadata"]["name"]
    assert mount["name"] == volume["name"]
    assert head["securityContext"]["fsGroup"], "otherwise only root may write to a new volume"
    home = "/home/ray"
    written = re.findall(r"--out (\S+)", (FOLDER / "rayjob.yaml").read_text())
    for folder in (*written, DEFAULT_PARENT.replace("~", home)):
        assert Path(folder).is_relative_to(mount["mountPath"])
    (fetched,) = re.findall(r"kubectl cp \$HEAD:(\S+)", read("guides/cluster.md"))
    assert Path(home, fetched) == Path(written[0])


def test_the_hosts_scale_from_zero(monkeypatch: pytest.MonkeyPatch) -> None:
    assert _CLUSTER["enableInTreeAutoscaling"]
    assert _CLUSTER["autoscalerOptions"]["version"] == "v2"
    assert {group["replicas"] for group in _CLUSTER["workerGroupSpecs"]} == {0}
    resource = {"metadata": {"name": "paxoscope", "namespace": "default"}, "spec": _CLUSTER}
    assert_scales_from_zero(_derive_autoscaling_config_from_ray_cr(resource), monkeypatch)


def test_the_image_has_the_tested_version_of_ray() -> None:
    constraints = (FOLDER.parents[2] / "constraints.txt").read_text()
    (ray,) = re.findall(r"^ray==(.*)$", constraints, re.MULTILINE)
    assert MANIFEST["spec"]["rayClusterSpec"]["rayVersion"] == ray
    assert f"\nFROM rayproject/ray:{ray}-py3" in (FOLDER / "Dockerfile").read_text()
    images = re.findall(r"image: (.*)", (FOLDER / "rayjob.yaml").read_text())
    assert {*images} == {f"REGISTRY/paxoscope:{__version__}"}


def test_the_image_holds_no_file_of_the_checkout_but_what_pip_installs() -> None:
    """Only the last stage becomes the image. What it mounts is in no layer."""
    base, checkout, image = re.split(r"\nFROM ", (FOLDER / "Dockerfile").read_text())[1:]
    assert image.split()[0] == base.split()[2]
    assert re.findall(r"^[A-Z]+", base + image, re.MULTILINE) == ["RUN"]
    copied = re.findall(r"^COPY \S+ (\S+)", checkout, re.MULTILINE)
    _comment, *ignored = (FOLDER.parents[2] / ".dockerignore").read_text().splitlines()
    assert ignored == ["*", *(f"!{name}" for name in copied)]


def test_pods_resolve_the_head_also_on_the_network_of_their_machines() -> None:
    assert {pod["spec"]["dnsPolicy"] for pod in PODS} == {"ClusterFirstWithHostNet"}
    text = (FOLDER / "rayjob.yaml").read_text().replace("&host_network false", "&host_network true")
    (workers,) = next(yaml.safe_load_all(text))["spec"]["rayClusterSpec"]["workerGroupSpecs"]
    assert workers["template"]["spec"]["hostNetwork"] is True


def test_every_node_listens_at_the_address_of_its_pod() -> None:
    for group in (_CLUSTER["headGroupSpec"], *_CLUSTER["workerGroupSpecs"]):
        (container,) = group["template"]["spec"]["containers"]
        sources = {f"${each['name']}": each.get("valueFrom") for each in container["env"]}
        source = sources[group["rayStartParams"]["node-ip-address"]]
        assert source == {"fieldRef": {"fieldPath": "status.podIP"}}


def test_a_rebuilt_image_replaces_the_cached_one() -> None:
    policies = {each["imagePullPolicy"] for pod in PODS for each in pod["spec"]["containers"]}
    assert policies == {"Always"}


def test_no_two_pods_share_a_machine_not_even_with_the_head() -> None:
    for pod in PODS:
        ((rule,),) = pod["spec"]["affinity"]["podAntiAffinity"].values()
        assert rule["topologyKey"] == "kubernetes.io/hostname"
        avoided = rule["labelSelector"]["matchLabels"].items()
        assert all(avoided <= other["metadata"]["labels"].items() for other in PODS)


def test_the_whole_log_of_the_job_is_shown() -> None:
    """With a selector, kubectl shows only the last 10 lines by default."""
    commands = re.findall(r"kubectl logs .*--selector.*", read("guides/cluster.md"))
    assert commands
    assert all("--tail=-1" in command.split() for command in commands)
