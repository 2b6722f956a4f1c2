-- The tables of a migration in the first shard. They remain as its record.
-- Every state so far. command: a random ID, by which a retry recognizes its own row.
CREATE TABLE IF NOT EXISTS {}.migration_state (
  epoch BIGINT NOT NULL PRIMARY KEY,
  term BIGINT NOT NULL,
  phase VARCHAR(20) NOT NULL,
  read_percent INT NOT NULL,
  paused BOOLEAN NOT NULL,
  reason TEXT NOT NULL,
  command CHAR(36) NOT NULL,
  at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3)) COLLATE utf8mb4_bin;
-- The epoch that each service instance last confirmed.
CREATE TABLE IF NOT EXISTS {}.migration_instance (
  name VARCHAR(400) NOT NULL PRIMARY KEY,
  epoch BIGINT NOT NULL,
  at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3)) COLLATE utf8mb4_bin;
-- The checkpoints of the copy and the comparison.
CREATE TABLE IF NOT EXISTS {}.migration_progress (
  phase VARCHAR(20) NOT NULL PRIMARY KEY,
  last_member BIGINT NOT NULL,
  members BIGINT NOT NULL,
  total BIGINT NOT NULL,
  elapsed_millis BIGINT NOT NULL,
  done BOOLEAN NOT NULL) COLLATE utf8mb4_bin;
-- Findings and the operators' decisions. fingerprint: null once the data has changed, so that it can be found again.
CREATE TABLE IF NOT EXISTS {}.migration_finding (
  id BIGINT NOT NULL AUTO_INCREMENT PRIMARY KEY,
  fingerprint CHAR(64) UNIQUE,
  kind VARCHAR(20) NOT NULL,
  member_id BIGINT NOT NULL,
  platform MEDIUMTEXT NOT NULL,
  account MEDIUMTEXT NOT NULL,
  closed BOOLEAN NOT NULL DEFAULT FALSE,
  decision TEXT,
  at TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP(3) ON UPDATE CURRENT_TIMESTAMP(3),
  KEY (closed)) COLLATE utf8mb4_bin;
