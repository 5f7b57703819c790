# Adds your project to compose.yaml: its models, studies, forms and schedules. How-to: deployments/README.md
x-project: &project
  image: ${PROJECT_IMAGE:-quorumlab}:${QUORUMLAB_TAG:-0.9.0}
  working_dir: /project
  volumes: ["${PROJECT_FOLDER:?is not set, see compose.env.example}:/project:ro"]

services:
  register: *project
  worker: *project
  ray-worker: # gets the model through Ray, but needs its libraries and large inputs
    <<: *project
    working_dir: /app
