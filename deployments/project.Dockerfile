# quorumlab's image with your project and its requirements.txt, if it has one. From the checkout:
#   docker build --file "$PWD/deployments/project.Dockerfile" --tag fishery:0.9.0 PATH/TO/PROJECT
# With a relative --file, Podman misses project.Dockerfile.dockerignore and copies hidden files.
ARG QUORUMLAB=quorumlab:0.9.0
FROM ${QUORUMLAB}
USER root
COPY --chown=10001:10001 . /project
WORKDIR /project
RUN if [ -f requirements.txt ]; then python -m pip install --no-cache-dir -r requirements.txt && python -m pip check; fi
USER 10001:10001
