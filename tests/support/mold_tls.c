/* Works around a fault of mold 1.10. If all thread-local variables of a program are zero, mold can
 * begin the RELRO segment in an unmapped page, depending on the size of the code. The loader then
 * fails with "cannot apply additional memory protection after relocation". */
__attribute__((used)) static _Thread_local int initialized = 1;
