# A trial on one machine: docs/tutorials/docker-compose.md. Build the images first, with scripts/build-images.sh.
# Each member is three containers, like a Kubernetes pod: the watchdog owns the pid and network namespaces, and the server and its agent join them.
name: ha-arbiter

x-container: &container
  user: "999:999"
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  restart: unless-stopped

x-conf: &conf ./conf:/etc/ha-arbiter:ro
# Every user of this host can reach the containers' addresses. Only those who may use Docker can read these keys and passwords.
x-credentials: &credentials credentials:/run/credentials:ro
x-master-credentials: &master-credentials master-credentials:/run/credentials:ro
x-after-credentials: &after-credentials {credentials: {condition: service_completed_successfully}}

x-master: &master
  <<: *container
  image: ${HA_IMAGE_PREFIX:-ha-arbiter/}master:1.0.0-rc.2
  pull_policy: never
  command: [--config, /etc/ha-arbiter/containers/ha-master.yaml]
  depends_on: *after-credentials
  stop_grace_period: 25s
  # Like Nice=-10 in the systemd units: database load must not delay a failover.
  cpu_shares: 8192
  environment: &master-environment
    NETWORK: ${HA_NETWORK:-172.29.47}
    CONSOLE_PORT: ${HA_CONSOLE_PORT:-7301}
    GRAFANA_PORT: ${HA_GRAFANA_PORT:-3000}

x-agent: &agent
  <<: *container
  image: ${HA_IMAGE_PREFIX:-ha-arbiter/}agent:1.0.0-rc.2
  pull_policy: never
  stop_grace_period: 25s
  cpu_shares: 8192

x-watchdog: &watchdog
  <<: *agent
  init: true
  # A failover of MySQL or MariaDB waits for a replica that is looking up the old primary's name.
  dns_opt: ["timeout:1", "attempts:1"]
  healthcheck: {disable: true}
  depends_on: *after-credentials

x-server: &server
  <<: *container
  entrypoint: [bash, /etc/ha-arbiter/containers/start-server.sh]
  environment: {APP_PASSWORD: "${APP_PASSWORD:-trial}"}
  stop_grace_period: 1m
  # The socket appears when a new server has been initialized. Its agent starts only then.
  healthcheck: {test: "test -S /var/lib/mysql/mysql.sock || test -S /data/redis.sock", interval: 5s, start_period: 5m}

x-mysql: &mysql
  <<: *server
  image: ${HA_MYSQL_IMAGE:-mysql:8.4}
  command: [mysql]

x-mariadb: &mariadb
  <<: *server
  image: ${HA_MARIADB_IMAGE:-mariadb:10.11}
  command: [mariadb]
  profiles: [mariadb]

x-redis: &redis
  <<: *server
  image: ${HA_REDIS_IMAGE:-redis:7.4}
  command: [redis]

x-sql-watchdog: &sql-watchdog
  <<: *watchdog
  command: [watchdog, --config, /etc/ha-arbiter/containers/agent-sql.yaml]

x-sql-agent: &sql-agent
  <<: *agent
  command: [--config, /etc/ha-arbiter/containers/agent-sql.yaml]

x-redis-watchdog: &redis-watchdog
  <<: *watchdog
  command: [watchdog, --config, /etc/ha-arbiter/containers/agent-redis.yaml]

x-redis-agent: &redis-agent
  <<: *agent
  command: [--config, /etc/ha-arbiter/containers/agent-redis.yaml]

x-hactl: &hactl
  <<: *container
  image: ${HA_IMAGE_PREFIX:-ha-arbiter/}cli:1.0.0-rc.2
  pull_policy: never
  restart: "no"
  healthcheck: {disable: true}
  environment:
    HA_MASTERS: master-1:7301,master-2:7301,master-3:7301
    HA_CA: /run/credentials/ca.crt
    HA_CERT: /run/credentials/admin.crt
    HA_KEY: /run/credentials/admin.key
  volumes: [*conf, "admin-credentials:/run/credentials:ro"]

x-client: &client
  <<: *container
  restart: "no"
  profiles: [tools]
  dns: ["${HA_NETWORK:-172.29.47}.11", "${HA_NETWORK:-172.29.47}.12", "${HA_NETWORK:-172.29.47}.13"]

services:
  credentials:
    <<: *hactl
    user: "0:0"
    cap_add: [CHOWN]
    entrypoint: [bash, /etc/ha-arbiter/containers/create-credentials.sh]
    environment: *master-environment
    volumes:
      - *conf
      - ./scripts/bin/make-certs.sh:/usr/local/bin/make-certs.sh:ro
      - credentials:/run/credentials/members
      - master-credentials:/run/credentials/masters
      - admin-credentials:/run/credentials/admin
  first-primaries:
    <<: *hactl
    entrypoint: [bash, /etc/ha-arbiter/containers/promote-first.sh, mysql, redis]
  first-mariadb-primary:
    <<: *hactl
    entrypoint: [bash, /etc/ha-arbiter/containers/promote-first.sh, mariadb]
    profiles: [mariadb]

  # For 'docker compose run'.
  hactl:
    <<: *hactl
    profiles: [tools]
  mysql:
    <<: *client
    image: ${HA_MYSQL_IMAGE:-mysql:8.4}
    entrypoint: [mysql, --no-defaults, --host=mysql-rw.db.test, --user=app, --database=app, --table]
    environment: {MYSQL_PWD: "${APP_PASSWORD:-trial}"}
  redis-cli:
    <<: *client
    image: ${HA_REDIS_IMAGE:-redis:7.4}
    entrypoint: [redis-cli, -h, redis-rw.db.test, --user, app]
    environment: {REDISCLI_AUTH: "${APP_PASSWORD:-trial}"}

  prometheus:
    image: ${HA_PROMETHEUS_IMAGE:-prom/prometheus:v3.5.0}
    restart: unless-stopped
    command: [--config.file=/etc/ha-arbiter/containers/prometheus.yml, --storage.tsdb.path=/prometheus]
    # Its user can read only the CA's certificate.
    volumes: [*conf, *credentials, "prometheus:/prometheus"]
    ports: ["127.0.0.1:${HA_PROMETHEUS_PORT:-9090}:9090"]
  grafana:
    image: ${HA_GRAFANA_IMAGE:-grafana/grafana:12.1.0}
    restart: unless-stopped
    environment: {GF_AUTH_ANONYMOUS_ENABLED: "true", GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/ha-arbiter/grafana/ha-arbiter.json}
    volumes:
      - *conf
      - ./conf/containers/grafana-datasources.yml:/etc/grafana/provisioning/datasources/ha-arbiter.yml:ro
      - ./conf/containers/grafana-dashboards.yml:/etc/grafana/provisioning/dashboards/ha-arbiter.yml:ro
    ports: ["127.0.0.1:${HA_GRAFANA_PORT:-3000}:3000"]

  master-1:
    <<: *master
    hostname: master-1
    networks: {default: {ipv4_address: "${HA_NETWORK:-172.29.47}.11"}}
    volumes: [*conf, *master-credentials, "master-1:/var/lib/ha-arbiter"]
    ports: ["127.0.0.1:${HA_CONSOLE_PORT:-7301}:7301"]
  master-2:
    <<: *master
    hostname: master-2
    networks: {default: {ipv4_address: "${HA_NETWORK:-172.29.47}.12"}}
    volumes: [*conf, *master-credentials, "master-2:/var/lib/ha-arbiter"]
  master-3:
    <<: *master
    hostname: master-3
    networks: {default: {ipv4_address: "${HA_NETWORK:-172.29.47}.13"}}
    volumes: [*conf, *master-credentials, "master-3:/var/lib/ha-arbiter"]

  mysql-1-watchdog:
    <<: *sql-watchdog
    hostname: mysql-1
    networks: {default: {aliases: [mysql-1]}}
    environment: &mysql-1-environment {ENGINE: mysql, SITE: north}
    volumes: [*conf, *credentials, "mysql-1:/var/lib/mysql", "mysql-1-agent:/var/lib/ha-arbiter"]
  mysql-1:
    <<: [&mysql-1-pod {pid: "service:mysql-1-watchdog", network_mode: "service:mysql-1-watchdog", volumes_from: [mysql-1-watchdog]}, *mysql]
  mysql-1-agent:
    <<: [*mysql-1-pod, *sql-agent]
    environment: *mysql-1-environment
    depends_on: {mysql-1: {condition: service_healthy}}

  mysql-2-watchdog:
    <<: *sql-watchdog
    hostname: mysql-2
    networks: {default: {aliases: [mysql-2]}}
    environment: &mysql-2-environment {ENGINE: mysql, SITE: south}
    volumes: [*conf, *credentials, "mysql-2:/var/lib/mysql", "mysql-2-agent:/var/lib/ha-arbiter"]
  mysql-2:
    <<: [&mysql-2-pod {pid: "service:mysql-2-watchdog", network_mode: "service:mysql-2-watchdog", volumes_from: [mysql-2-watchdog]}, *mysql]
  mysql-2-agent:
    <<: [*mysql-2-pod, *sql-agent]
    environment: *mysql-2-environment
    depends_on: {mysql-2: {condition: service_healthy}}

  mysql-3-watchdog:
    <<: *sql-watchdog
    hostname: mysql-3
    networks: {default: {aliases: [mysql-3]}}
    environment: &mysql-3-environment {ENGINE: mysql, SITE: west}
    volumes: [*conf, *credentials, "mysql-3:/var/lib/mysql", "mysql-3-agent:/var/lib/ha-arbiter"]
  mysql-3:
    <<: [&mysql-3-pod {pid: "service:mysql-3-watchdog", network_mode: "service:mysql-3-watchdog", volumes_from: [mysql-3-watchdog]}, *mysql]
  mysql-3-agent:
    <<: [*mysql-3-pod, *sql-agent]
    environment: *mysql-3-environment
    depends_on: {mysql-3: {condition: service_healthy}}

  redis-1-watchdog:
    <<: *redis-watchdog
    hostname: redis-1
    networks: {default: {aliases: [redis-1]}}
    environment: &redis-1-environment {SITE: north}
    volumes: [*conf, *credentials, "redis-1:/data", "redis-1-agent:/var/lib/ha-arbiter"]
  redis-1:
    <<: [&redis-1-pod {pid: "service:redis-1-watchdog", network_mode: "service:redis-1-watchdog", volumes_from: [redis-1-watchdog]}, *redis]
  redis-1-agent:
    <<: [*redis-1-pod, *redis-agent]
    environment: *redis-1-environment
    depends_on: {redis-1: {condition: service_healthy}}

  redis-2-watchdog:
    <<: *redis-watchdog
    hostname: redis-2
    networks: {default: {aliases: [redis-2]}}
    environment: &redis-2-environment {SITE: south}
    volumes: [*conf, *credentials, "redis-2:/data", "redis-2-agent:/var/lib/ha-arbiter"]
  redis-2:
    <<: [&redis-2-pod {pid: "service:redis-2-watchdog", network_mode: "service:redis-2-watchdog", volumes_from: [redis-2-watchdog]}, *redis]
  redis-2-agent:
    <<: [*redis-2-pod, *redis-agent]
    environment: *redis-2-environment
    depends_on: {redis-2: {condition: service_healthy}}

  redis-3-watchdog:
    <<: *redis-watchdog
    hostname: redis-3
    networks: {default: {aliases: [redis-3]}}
    environment: &redis-3-environment {SITE: west}
    volumes: [*conf, *credentials, "redis-3:/data", "redis-3-agent:/var/lib/ha-arbiter"]
  redis-3:
    <<: [&redis-3-pod {pid: "service:redis-3-watchdog", network_mode: "service:redis-3-watchdog", volumes_from: [redis-3-watchdog]}, *redis]
  redis-3-agent:
    <<: [*redis-3-pod, *redis-agent]
    environment: *redis-3-environment
    depends_on: {redis-3: {condition: service_healthy}}

  mariadb-1-watchdog:
    <<: *sql-watchdog
    profiles: [mariadb]
    hostname: mariadb-1
    networks: {default: {aliases: [mariadb-1]}}
    environment: &mariadb-1-environment {ENGINE: mariadb, SITE: north}
    volumes: [*conf, *credentials, "mariadb-1:/var/lib/mysql", "mariadb-1-agent:/var/lib/ha-arbiter"]
  mariadb-1:
    <<: [&mariadb-1-pod {pid: "service:mariadb-1-watchdog", network_mode: "service:mariadb-1-watchdog", volumes_from: [mariadb-1-watchdog]}, *mariadb]
  mariadb-1-agent:
    <<: [*mariadb-1-pod, *sql-agent]
    profiles: [mariadb]
    environment: *mariadb-1-environment
    depends_on: {mariadb-1: {condition: service_healthy}}

  mariadb-2-watchdog:
    <<: *sql-watchdog
    profiles: [mariadb]
    hostname: mariadb-2
    networks: {default: {aliases: [mariadb-2]}}
    environment: &mariadb-2-environment {ENGINE: mariadb, SITE: south}
    volumes: [*conf, *credentials, "mariadb-2:/var/lib/mysql", "mariadb-2-agent:/var/lib/ha-arbiter"]
  mariadb-2:
    <<: [&mariadb-2-pod {pid: "service:mariadb-2-watchdog", network_mode: "service:mariadb-2-watchdog", volumes_from: [mariadb-2-watchdog]}, *mariadb]
  mariadb-2-agent:
    <<: [*mariadb-2-pod, *sql-agent]
    profiles: [mariadb]
    environment: *mariadb-2-environment
    depends_on: {mariadb-2: {condition: service_healthy}}

  mariadb-3-watchdog:
    <<: *sql-watchdog
    profiles: [mariadb]
    hostname: mariadb-3
    networks: {default: {aliases: [mariadb-3]}}
    environment: &mariadb-3-environment {ENGINE: mariadb, SITE: west}
    volumes: [*conf, *credentials, "mariadb-3:/var/lib/mysql", "mariadb-3-agent:/var/lib/ha-arbiter"]
  mariadb-3:
    <<: [&mariadb-3-pod {pid: "service:mariadb-3-watchdog", network_mode: "service:mariadb-3-watchdog", volumes_from: [mariadb-3-watchdog]}, *mariadb]
  mariadb-3-agent:
    <<: [*mariadb-3-pod, *sql-agent]
    profiles: [mariadb]
    environment: *mariadb-3-environment
    depends_on: {mariadb-3: {condition: service_healthy}}

networks:
  default:
    ipam:
      config: [{subnet: "${HA_NETWORK:-172.29.47}.0/24", ip_range: "${HA_NETWORK:-172.29.47}.128/25", gateway: "${HA_NETWORK:-172.29.47}.1"}]

volumes:
  credentials:
  master-credentials:
  admin-credentials:
  prometheus:
  master-1:
  master-2:
  master-3:
  mysql-1:
  mysql-1-agent:
  mysql-2:
  mysql-2-agent:
  mysql-3:
  mysql-3-agent:
  redis-1:
  redis-1-agent:
  redis-2:
  redis-2-agent:
  redis-3:
  redis-3-agent:
  mariadb-1:
  mariadb-1-agent:
  mariadb-2:
  mariadb-2-agent:
  mariadb-3:
  mariadb-3-agent:
