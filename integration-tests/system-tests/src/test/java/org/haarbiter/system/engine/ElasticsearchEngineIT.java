package org.haarbiter.system.engine;

import org.haarbiter.testkit.ServerBinaries;
import org.junit.jupiter.api.Tag;

@Tag("engines")
class ElasticsearchEngineIT extends ElasticsearchContract {
    @Override
    ServerBinaries.Program program() {
        return ServerBinaries.elasticsearch();
    }
}
