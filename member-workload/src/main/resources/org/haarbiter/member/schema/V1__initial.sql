-- Version 1 of a shard's schema. Every statement is idempotent, and every table declares its collation, because
-- the database may have been created with another one. The member table's comment records the shard's buckets.
-- direct: the row was inserted outside a migration. A rollback renames this column to fence such writers.
CREATE TABLE IF NOT EXISTS {schema}.member (
  member_id BIGINT NOT NULL PRIMARY KEY,
  version BIGINT NOT NULL,
  token VARCHAR(100) NOT NULL,
  direct BOOLEAN NOT NULL DEFAULT FALSE,
  updated_at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3) ON UPDATE CURRENT_TIMESTAMP(3),
  KEY (updated_at)) COLLATE utf8mb4_bin COMMENT '{buckets}';
-- Transactional outbox: changed members that have not yet been delivered to a sink (the stream or a derived store).
CREATE TABLE IF NOT EXISTS {schema}.outbox (
  sink VARCHAR(80) NOT NULL,
  member_id BIGINT NOT NULL,
  version BIGINT NOT NULL,
  at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  PRIMARY KEY (sink, member_id),
  KEY (sink, at)) COLLATE utf8mb4_bin;
-- The service's wall-clock time, from which a replica's lag is measured. Only a group's first shard has a row.
CREATE TABLE IF NOT EXISTS {schema}.heartbeat (
  id TINYINT NOT NULL PRIMARY KEY,
  millis BIGINT NOT NULL) COLLATE utf8mb4_bin;
-- The source of truth for bindings. A member has at most one account per platform.
CREATE TABLE IF NOT EXISTS {schema}.binding (
  member_id BIGINT NOT NULL,
  platform VARCHAR(20) NOT NULL,
  account VARCHAR(100) NOT NULL,
  token VARCHAR(100) NOT NULL,
  bound_at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  PRIMARY KEY (member_id, platform)) COLLATE utf8mb4_bin;
-- The result of each request, by its idempotency token. request: such as 'bind wechat:anna'. result: a Bindings.Result.
CREATE TABLE IF NOT EXISTS {schema}.attempt (
  member_id BIGINT NOT NULL,
  token VARCHAR(100) NOT NULL,
  request VARCHAR(130) NOT NULL,
  result VARCHAR(20) NOT NULL,
  version BIGINT NOT NULL,
  direct BOOLEAN NOT NULL DEFAULT FALSE,
  at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  PRIMARY KEY (member_id, token),
  KEY (at)) COLLATE utf8mb4_bin;
-- Unbound accounts whose owner row, in the account's shard, has not been deleted yet.
CREATE TABLE IF NOT EXISTS {schema}.pending_release (
  token VARCHAR(100) NOT NULL,
  member_id BIGINT NOT NULL,
  platform VARCHAR(20) NOT NULL,
  account VARCHAR(100) NOT NULL,
  at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  PRIMARY KEY (member_id, platform, account, token),
  KEY (at)) COLLATE utf8mb4_bin;
-- The member that owns each account. settled: 0 reserved, 1 confirmed, 2 locked by an audit (bound to two members).
CREATE TABLE IF NOT EXISTS {schema}.owner (
  platform VARCHAR(20) NOT NULL,
  account VARCHAR(100) NOT NULL,
  member_id BIGINT NOT NULL,
  token VARCHAR(100) NOT NULL,
  reservation BIGINT NOT NULL DEFAULT 0,
  settled TINYINT NOT NULL,
  reserved_at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  PRIMARY KEY (platform, account),
  KEY (settled, reserved_at)) COLLATE utf8mb4_bin;
-- Members that unbound an account in the last 30 days. The audit reports accounts that are rebound frequently.
CREATE TABLE IF NOT EXISTS {schema}.former_member (
  platform VARCHAR(20) NOT NULL,
  account VARCHAR(100) NOT NULL,
  member_id BIGINT NOT NULL,
  at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  PRIMARY KEY (platform, account, member_id),
  KEY (at)) COLLATE utf8mb4_bin;
-- Audit findings. Each is in its account's shard, except too-many-accounts, which is in its member's.
CREATE TABLE IF NOT EXISTS {schema}.finding (
  platform VARCHAR(20) NOT NULL,
  account VARCHAR(100) NOT NULL,
  member_id BIGINT NOT NULL,
  kind VARCHAR(20) NOT NULL,
  repaired BOOLEAN NOT NULL,
  reason MEDIUMTEXT NOT NULL,
  at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  PRIMARY KEY (platform, account, member_id, kind)) COLLATE utf8mb4_bin;
-- One row: how far the scheduled audit of this shard has come. batch counts the saved batches.
CREATE TABLE IF NOT EXISTS {schema}.audit_progress (
  id TINYINT NOT NULL PRIMARY KEY,
  batch BIGINT NOT NULL DEFAULT 0,
  phase VARCHAR(20) NOT NULL DEFAULT 'BINDINGS',
  member_id BIGINT NOT NULL DEFAULT 0,
  platform VARCHAR(20) NOT NULL DEFAULT '',
  account VARCHAR(100) NOT NULL DEFAULT '',
  skipped_rows BIGINT NOT NULL DEFAULT 0,
  leased_until TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  started_at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  finished_at TIMESTAMP(3) NULL) COLLATE utf8mb4_bin;
INSERT IGNORE INTO {schema}.audit_progress (id) VALUES (1);
-- Scheduled jobs that run on one service instance at a time, and the instance that is running each.
CREATE TABLE IF NOT EXISTS {schema}.job (
  task_name VARCHAR(100) NOT NULL,
  task_instance VARCHAR(100) NOT NULL,
  task_data BLOB,
  execution_time TIMESTAMP(6) NOT NULL,
  picked BOOLEAN NOT NULL,
  picked_by VARCHAR(50),
  last_success TIMESTAMP(6) NULL,
  last_failure TIMESTAMP(6) NULL,
  consecutive_failures INT,
  last_heartbeat TIMESTAMP(6) NULL,
  version BIGINT NOT NULL,
  priority SMALLINT,
  PRIMARY KEY (task_name, task_instance),
  KEY (execution_time),
  KEY (last_heartbeat)) COLLATE utf8mb4_bin;
