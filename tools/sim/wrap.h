/* Intercepts the product's calls of a function that CMakeLists.txt lists. */
#ifndef TROUPE_TOOLS_SIM_WRAP_H
#define TROUPE_TOOLS_SIM_WRAP_H

/* Declares both sides of a function that the linker wraps, and begins the wrapper. */
#define WRAP(type, name, parameters)                                                               \
    type __real_##name parameters;                                                                 \
    type __wrap_##name parameters;                                                                 \
    type __wrap_##name parameters

#endif
