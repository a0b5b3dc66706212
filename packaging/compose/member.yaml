# A member of three, each on its own machine. Only TRIVET_HOSTNAME differs between them.
# See docs/howto/containers.md.
services:
  trivet:
    extends:
      file: compose.yaml
      service: trivet
    environment:
      TRIVET_MEMBERS: ${TRIVET_MEMBERS:?set it in .env to the three host names}
      TRIVET_SERVICE_NAME: ${TRIVET_SERVICE_NAME:-}
      TRIVET_CLUSTER_SECRET_FILE: /run/secrets/cluster-secret
    secrets:
      - cluster-secret
    ports:
      - 7000:7000

secrets:
  admin-password:
    file: ./secrets/admin-password
  cluster-secret:
    file: ./secrets/cluster-secret

volumes:
  data:
    # Compose never creates or deletes an external volume, so a wrong name cannot give an empty server.
    external: true
    name: ${TRIVET_VOLUME:?set it in .env. An existing server has its mail in FOLDER_data, see 'docker volume ls'}
