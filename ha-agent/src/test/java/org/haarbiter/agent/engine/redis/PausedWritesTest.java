package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class PausedWritesTest {

    @Test
    void countsOnlyBlockedWrites() {
        String queue = "id=3 addr=10.0.0.1:5 age=900 idle=800 flags=b db=0 cmd=blpop user=app";
        String idle = "id=4 addr=10.0.0.1:6 age=900 idle=700 flags=N db=0 cmd=set user=app";
        String search = "id=5 addr=10.0.0.1:7 age=900 idle=600 flags=b db=0 cmd=FT.SEARCH user=app";

        assertThat(PausedWrites.maxWaitSeconds(String.join("\n", queue, idle, search)))
                .isZero();
        assertThat(PausedWrites.maxWaitSeconds(
                        queue + "\nid=6 addr=10.0.0.1:8 age=9 idle=1 flags=b db=0 cmd=set user=app"))
                .isZero();
        assertThat(PausedWrites.maxWaitSeconds(
                        queue + "\nid=7 addr=10.0.0.1:9 age=9 idle=7 flags=xb db=0 cmd=exec user=app\n"))
                .isEqualTo(7);
    }
}
