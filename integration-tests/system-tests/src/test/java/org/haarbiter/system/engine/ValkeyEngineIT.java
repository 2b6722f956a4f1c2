package org.haarbiter.system.engine;

import org.haarbiter.testkit.ServerBinaries;
import org.junit.jupiter.api.Tag;

/** The Redis contract on Valkey. */
@Tag("engines")
@Tag("full-only")
class ValkeyEngineIT extends RedisContract {
    @Override
    ServerBinaries.Program program() {
        return ServerBinaries.valkey();
    }

    @Override
    String addressPrefix() {
        return "127.0.217.";
    }
}
