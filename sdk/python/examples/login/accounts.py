"""Accounts: the hash of a password, sessions, and a brake on guessing. The id is the user's name.

The policy admits nobody. The ACL lets the login server bypass it.
"""

from troupe import (
    AlreadyExists,
    Entity,
    NotFound,
    Policy,
    ResourceExhausted,
    Unauthenticated,
    durable,
    read,
)

FREE_TRIES = 5
WAIT, WAIT_MAX = 30, 15 * 60  # s between further tries: it doubles with each
FORGIVEN = 24 * 3600  # s after the last try
SESSION = 14 * 24 * 3600  # s
SESSIONS_MAX = 20


class Account(Entity, access=Policy()):
    password: str  # as a hash; empty: nobody has signed up under this name
    sessions: dict[str, float]  # the hash of a session's secret: when it ends
    tries: int  # since the last log-in
    next_try: float

    @durable
    def create(self, password: str) -> None:
        """Take the name, if it is free."""
        if self.password:
            raise AlreadyExists("This name is taken. Choose another one.")
        self.password = password

    @durable
    def attempt(self) -> str:
        """Count a try, and return the hash to compare with.

        The try counts before it is judged, so that many at once get no further than one after
        the other. A name that nobody has is treated like any other.
        """
        if self.now < self.next_try:
            wait = int(self.next_try - self.now) + 1
            raise ResourceExhausted(f"Too many tries. Try again in {wait} s.")
        self.tries += 1
        if self.tries >= FREE_TRIES:
            doubled = WAIT << min(self.tries - FREE_TRIES, 10)
            self.next_try = self.now + min(doubled, WAIT_MAX)
        self.remind(self.forgive, after=FORGIVEN)
        return self.password

    def forgive(self) -> None:
        self.tries = 0
        if not self.password:
            self.delete()

    @durable
    def begin(self, session: str) -> None:
        """Begin a session for somebody who has given the password. The oldest ones make room."""
        self.tries, self.next_try = 0, 0
        self.forget(self.forgive)
        latest = sorted(self.sessions.items(), key=lambda item: item[1])
        self.sessions = dict(latest[1 - SESSIONS_MAX :])
        self.sessions[session] = self.now + SESSION

    @read
    def check(self, session: str) -> None:
        """Refuse a session that is over, or never was."""
        if self.sessions.get(session, 0) <= self.now:
            raise Unauthenticated("You are not logged in.")

    @durable
    def end(self, session: str) -> None:
        """End a session, if it is there."""
        if self.sessions.pop(session, None) is None:
            raise NotFound("There is no such session.")
