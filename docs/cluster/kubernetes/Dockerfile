# Paxoscope in Ray's own image. In the checkout, with BuildKit (the default since Docker 23):
#   docker build -t REGISTRY/paxoscope:3.0.0.dev0 -f docs/cluster/kubernetes/Dockerfile .
# Ray has the version of constraints.txt.
FROM rayproject/ray:2.61.0-py314 AS ray

# This stage is no part of the image: .git holds the whole history, and perhaps credentials.
FROM ray AS checkout
COPY --chown=ray:users .git /checkout/paxoscope.git
COPY --chown=ray:users constraints.txt /checkout/

# pip installs the last commit and records it, so that each result names its code.
FROM ray
RUN --mount=type=bind,from=checkout,source=/checkout,target=/checkout \
    pip install --no-cache-dir -c /checkout/constraints.txt git+file:///checkout/paxoscope.git
