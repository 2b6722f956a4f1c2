package org.haarbiter.agent.engine.redis;

import static org.assertj.core.api.Assertions.assertThat;

import org.haarbiter.common.model.Problem;
import org.haarbiter.common.model.ProblemCode;
import org.junit.jupiter.api.Test;

class AclRequirementsTest {
    @Test
    void renamedCommandIsNotMistakenForAMissingPrivilege() {
        assertThat(AclRequirements.rejectionProblem("CONFIG", "GET", "ERR unknown command 'CONFIG'", "agent"))
                .extracting(Problem::code)
                .isEqualTo(ProblemCode.REDIS_COMMAND_UNAVAILABLE);
        assertThat(AclRequirements.rejectionProblem("CONFIG", "GET", "NOPERM", "agent"))
                .extracting(Problem::code)
                .isEqualTo(ProblemCode.MISSING_PRIVILEGES);
    }
}
