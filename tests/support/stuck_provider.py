"""Ray's fake node provider, except that nodes with a GPU stay pending, like unschedulable pods."""

from unittest.mock import Mock, patch

from ray.autoscaler._private.fake_multi_node.node_provider import FakeMultiNodeProvider


class StuckProvider(FakeMultiNodeProvider):
    def create_node_with_resources_and_labels(self, node_config, tags, count, resources, labels):
        create = super().create_node_with_resources_and_labels
        if "GPU" not in resources:
            return create(node_config, tags, count, resources, labels)
        with self.lock, patch("ray._private.node.Node", Mock()):  # No raylet starts.
            return create(node_config, tags, count, resources, labels)
