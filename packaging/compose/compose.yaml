# One node. See docs/howto/containers.md.
services:
  trivet:
    image: localhost/trivet
    restart: unless-stopped
    stop_grace_period: 40s
    environment:
      TRIVET_HOSTNAME: ${TRIVET_HOSTNAME:?set it in .env, such as mail.example.org}
      TRIVET_ADMIN: ${TRIVET_ADMIN:?set it in .env, such as you@example.org}
      TRIVET_ADMIN_PASSWORD_FILE: /run/secrets/admin-password
      TRIVET_SETTINGS_FILE: /etc/trivet/settings.toml
    secrets:
      - admin-password
    volumes:
      - data:/var/lib/trivet
      - ${TRIVET_BACKUPS:-/var/backups/trivet}:/mnt/backup
      - ./settings.toml:/etc/trivet/settings.toml:ro
    # IPv4 only: on a network without IPv6, Docker hides the addresses of IPv6 clients.
    ports:
      - 0.0.0.0:25:25
      - 0.0.0.0:80:80
      - 0.0.0.0:143:143
      - 0.0.0.0:443:443
      - 0.0.0.0:465:465
      - 0.0.0.0:587:587
      - 0.0.0.0:993:993
      - 0.0.0.0:4190:4190
    logging:
      driver: json-file
      options:
        max-size: 20m
        max-file: "5"
    read_only: true
    tmpfs:
      - /tmp
    cap_drop:
      - ALL
    security_opt:
      - no-new-privileges:true
    sysctls:
      net.ipv4.ip_unprivileged_port_start: "0"

secrets:
  admin-password:
    file: ./secrets/admin-password

volumes:
  data:
    # Compose never creates or deletes an external volume, so a wrong name cannot give an empty server.
    external: true
    name: ${TRIVET_VOLUME:?set it in .env. An existing server has its mail in FOLDER_data, see 'docker volume ls'}
