package org.haarbiter.member.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class AccountTest {
    @Test
    void rejectsWhitespaceAndInvisibleCharactersOfAnyScript() {
        for (int codePoint : List.of(
                0x09, 0x20, 0x85, 0xA0, 0xAD, 0x34F, 0x115F, 0x2003, 0x200B, 0x2028, 0x202E, 0x2800, 0x3000, 0x3164,
                0xFEFF, 0xFFA0)) {
            assertThat(Account.validationError("wechat", "anna" + Character.toString(codePoint)))
                    .as("U+%04X", codePoint)
                    .contains("without whitespace");
        }
    }

    @Test
    void acceptsVisibleCharactersOfAnyScript() {
        for (int codePoint : List.of(0x41, 0xE4, 0x5B89, 0x1F600)) {
            assertThat(Account.validationError(
                            "wechat", Character.toString(codePoint).repeat(100)))
                    .as("U+%04X", codePoint)
                    .isNull();
        }
    }
}
