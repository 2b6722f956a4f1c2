package org.haarbiter.engine;

import org.haarbiter.lab.Servers;
import org.junit.jupiter.api.Tag;

/** The Redis contract on Valkey. */
@Tag("servers")
@Tag("full-only")
class ValkeyEngineIT extends RedisContract {
    @Override
    Servers.Program program() {
        return Servers.valkey();
    }

    @Override
    String addressPrefix() {
        return "127.0.217.";
    }
}
