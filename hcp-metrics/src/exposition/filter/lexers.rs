//! Lets tests and the fuzzer choose the lexer of a filter. Other builds do not have this choice.
#![expect(unexpected_cfgs, reason = "`cargo xtask fuzz` sets `fuzzing`")]

#[cfg(any(test, fuzzing))]
impl super::Filter {
    /// Leaves all lines to the exact lexer.
    #[must_use]
    pub fn with_exact_lexer(mut self) -> Self {
        self.engine.level = None;
        self
    }

    /// Uses only the instructions that every processor of this architecture has.
    #[must_use]
    pub fn without_avx2(mut self) -> Self {
        let level = fearless_simd::Level::baseline();
        self.engine.level = Some(level);
        if let Some(collisions) = &mut self.collisions {
            collisions.level = level;
        }
        self
    }
}
