-- The tables that each shard has during a migration. They are dropped when it completes.
-- One row: the lowest epoch that may write.
CREATE TABLE IF NOT EXISTS {}.migration_fence (
  id TINYINT NOT NULL PRIMARY KEY,
  epoch BIGINT NOT NULL) COLLATE utf8mb4_bin;
-- The change log: requests that the legacy database does not have yet. See LoggedRequest.
CREATE TABLE IF NOT EXISTS {}.migration_log (
  member_id BIGINT NOT NULL,
  request_key VARCHAR(110) NOT NULL,
  request VARCHAR(130) NOT NULL,
  result VARCHAR(20) NOT NULL,
  version BIGINT NOT NULL,
  PRIMARY KEY (member_id, request_key)) COLLATE utf8mb4_bin;
-- See AccountClaim.
CREATE TABLE IF NOT EXISTS {}.migration_claim (
  platform VARCHAR(20) NOT NULL,
  account VARCHAR(100) NOT NULL,
  member_id BIGINT NOT NULL,
  version BIGINT NOT NULL,
  bound BOOLEAN NOT NULL,
  term BIGINT NOT NULL,
  PRIMARY KEY (platform, account, member_id)) COLLATE utf8mb4_bin;
-- The row must never exist with a lower epoch, which would admit a frozen writer of an earlier term.
INSERT INTO {}.migration_fence VALUES (1, ?) ON DUPLICATE KEY UPDATE epoch=GREATEST(epoch, VALUES(epoch));
