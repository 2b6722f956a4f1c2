-- Of one shard. Each statement may run again. The comment of the first table says which keys the shard has.
CREATE DATABASE IF NOT EXISTS {schema} CHARACTER SET utf8mb4 COLLATE utf8mb4_bin;
CREATE TABLE IF NOT EXISTS {schema}.member (
  member_id BIGINT NOT NULL PRIMARY KEY,
  version BIGINT NOT NULL,
  token VARCHAR(100) NOT NULL,
  updated_at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3) ON UPDATE CURRENT_TIMESTAMP(3),
  KEY (updated_at)) COMMENT '{buckets}';
-- Members that have changed, until the stream or a copy has heard of it.
CREATE TABLE IF NOT EXISTS {schema}.outbox (
  sink VARCHAR(80) NOT NULL,
  member_id BIGINT NOT NULL,
  version BIGINT NOT NULL,
  at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  PRIMARY KEY (sink, member_id),
  KEY (sink, at));
-- The decision: what a member has, an account of a platform each.
CREATE TABLE IF NOT EXISTS {schema}.binding (
  member_id BIGINT NOT NULL,
  platform VARCHAR(20) NOT NULL,
  account VARCHAR(100) NOT NULL,
  token VARCHAR(100) NOT NULL UNIQUE,
  bound_at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  PRIMARY KEY (member_id, platform));
-- Tokens that were used up: 1 it has bound an account, 0 it never will, 2 what it had bound was unbound, 3 it has taken one away.
CREATE TABLE IF NOT EXISTS {schema}.attempt (
  token VARCHAR(100) NOT NULL PRIMARY KEY,
  outcome TINYINT NOT NULL,
  at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  KEY (at));
-- What members gave up, until the accounts' shards have heard of it.
CREATE TABLE IF NOT EXISTS {schema}.pending_release (
  token VARCHAR(100) NOT NULL PRIMARY KEY,
  member_id BIGINT NOT NULL,
  platform VARCHAR(20) NOT NULL,
  account VARCHAR(100) NOT NULL,
  at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  KEY (member_id),
  KEY (at));
-- Which member has an account, or has reserved it (settled 0). An audit locks one that two members have (settled 2).
CREATE TABLE IF NOT EXISTS {schema}.owner (
  platform VARCHAR(20) NOT NULL,
  account VARCHAR(100) NOT NULL,
  member_id BIGINT NOT NULL,
  token VARCHAR(100) NOT NULL,
  settled TINYINT NOT NULL,
  reserved_at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  PRIMARY KEY (platform, account),
  KEY (settled, reserved_at));
-- Members that have given an account up, for 30 days: an audit reports accounts that often change hands.
CREATE TABLE IF NOT EXISTS {schema}.former_member (
  platform VARCHAR(20) NOT NULL,
  account VARCHAR(100) NOT NULL,
  member_id BIGINT NOT NULL,
  at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  PRIMARY KEY (platform, account, member_id),
  KEY (at));
-- What audits have found; only the first shard's is used.
CREATE TABLE IF NOT EXISTS {schema}.finding (
  platform VARCHAR(20) NOT NULL,
  account VARCHAR(100) NOT NULL,
  member_id BIGINT NOT NULL,
  kind VARCHAR(20) NOT NULL,
  repaired BOOLEAN NOT NULL,
  reason MEDIUMTEXT NOT NULL,
  at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3),
  PRIMARY KEY (platform, account, member_id, kind));
-- Jobs that one instance of the service does for all, and who does them now.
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
  KEY (last_heartbeat))
