# Paxoscope in Ray's own image. In the checkout:
#   docker build -t REGISTRY/paxoscope:1.2.0 -f docs/cluster/kubernetes/Dockerfile .
# Ray has the version of constraints.txt.
FROM rayproject/ray:2.61.0-py311

# pip installs the last commit and records it, so that each result names its code.
COPY --chown=ray:users .git /home/ray/paxoscope.git
COPY --chown=ray:users constraints.txt /home/ray/
RUN pip install --no-cache-dir -c constraints.txt git+file:///home/ray/paxoscope.git
