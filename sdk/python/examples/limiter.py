"""A rate limiter: a token bucket for whatever its id stands for, as in limiter/10.0.0.7."""

from troupe import Entity, Policy, volatile


# No user may choose their own limit. Back ends call it with the cluster secret.
class Limiter(Entity, access=Policy()):
    tokens: float = 0
    at: float = 0  # a new bucket has been filling up since 1970, so it is full

    @volatile(ids=False)
    def take(self, per_second: float, burst: int) -> float:
        """Take a token. Returns 0, or in how many seconds there will be one."""
        self.tokens = min(burst, self.tokens + (self.now - self.at) * per_second)
        self.at = self.now
        if self.tokens < 1:
            return (1 - self.tokens) / per_second
        self.tokens -= 1
        return 0
