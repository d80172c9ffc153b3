"""The turn of an entity with a policy (docs/reference/worker-protocol.md#policies).

Other kinds use the plain turns, and pay nothing for it. The roles method gets the object on which
the method will run, so the state is not copied. Changes are noticed as for ``@read`` (reading.py).
"""

from __future__ import annotations

from asyncio import gather
from typing import Any, TypeAlias

from ..callers import Caller
from ..entries.turn import EntriesTurn
from ..errors import PermissionDenied, Refused
from ..faults import log_fault
from ..frames import InvocationCall
from ..methods import Method
from ..reading import Before, before, changed
from ..turn import Turn
from ..values.jsontext import write
from .clock import await_without_clock, call_without_clock
from .misuse import misuses
from .passing import keep_roles, passed_roles, wants_roles
from .restricted import Restricted, RestrictedWithReads
from .roles import checked_roles, usable_roles
from .rules import Rules

_Own: TypeAlias = "list[str] | Exception"  # a caller's own roles, or why the method has failed


class _Denied(PermissionDenied):
    """Ends a call. The text is the ID of a parent whose roles the node has yet to check, or ""."""


class GuardedTurn(Turn):
    """Checks the caller's own roles before a method reads its request."""

    __slots__ = ()

    def begin(self, call: InvocationCall, method: Method | None, request: Any) -> Any:
        """Run a method if the policy admits its call, or answer a ``roles`` call."""
        if method is None or not (call.needs_roles or self._only_passes_roles(call, method)):
            return Turn.begin(self, call, method, request)
        kind, entity = self.kind, self.entity
        rules = kind.policy
        assert rules is not None
        self.call, self.effects, self.method = call, [], method
        if entity is None or (
            (same := kind.same_objects) and not same(entity.__dict__, self._loaded)
        ):
            entity = self._load()
        if rules.waits:
            self.method = method if method.waits else rules.waiting.get(call.name, method)
            return self._begin_async(rules, method, request)
        if method is rules.method:
            return self._reply(rules, self._list_roles(rules, call.callers()))
        roles = self._roles_of(rules, call.caller, kind.strict) if rules.has_function else []
        if wants_roles(call):
            self._pass(rules, roles)
        elif type(roles) is not list or rules.allowed[call.name].isdisjoint(roles):
            self._admit(rules, roles)
        if method.reads:
            self._before = before(method, entity.__dict__)
        if self.host.observes:
            return self.surround(method, request)
        return method.call(entity, request)

    async def _begin_async(self, rules: Rules, method: Method, request: Any) -> Any:
        if method is rules.method:
            return self._reply(rules, await self._await_roles(rules, self.call.callers()))
        roles = (await self._await_roles(rules, [self.call.caller]))[0]
        (self._pass if wants_roles(self.call) else self._admit)(rules, roles)
        self.method = method
        if method.reads:
            self._before = before(method, self.entity.__dict__)
        reply = self.surround(method, request)
        return await reply if method.waits else reply

    def end(self, reply: Any) -> str:
        """Return the result of a call that has worked."""
        if self.participants and (roles := passed_roles(self.call)):
            for i in range(len(self.participants)):  # the effects of `also` come first
                self.effects[i] = f"{self.effects[i][:-1]}{roles}]"
        return super().end(reply)

    # ---- computing roles ----

    def _only_passes_roles(self, call: InvocationCall, method: Method) -> bool:
        """A method that does not wait cannot ask, so it need not wait for async roles either."""
        rules = self.kind.policy
        return wants_roles(call) and rules is not None and (method.waits or not rules.waits)

    def _roles_of(self, rules: Rules, caller: Caller, checks_clock: bool) -> _Own:
        if not caller.name:
            return []
        entity, method = self.entity, rules.method
        fields = entity.__dict__
        noted = before(method, fields)
        restricted = entity._turn = Restricted()
        restricted.turn = self
        errors: list[TypeError] = []
        token = misuses.set(errors)
        try:
            if checks_clock:
                result = call_without_clock(rules.function, entity, caller)
            else:
                result = rules.function(entity, caller)
            roles: _Own = [result] if type(result) is str else checked_roles(result)
        except Exception as why:  # noqa: BLE001  # logged once for all callers
            roles = why
        finally:
            entity._turn = self
            misuses.reset(token)
        if errors:
            roles = errors[0]
        if noted[1] is None and fields == noted[0]:  # nearly always
            return roles
        return self._change_since(rules, noted) or roles

    def _list_roles(self, rules: Rules, callers: list[Caller]) -> list[_Own]:
        noted = before(rules.method, self.entity.__dict__)
        found = [self._roles_of(rules, caller, checks_clock=True) for caller in callers]
        misuse = self._change_since(rules, noted)  # later callers have seen the change
        return [misuse or roles for roles in found]

    async def _await_roles(self, rules: Rules, callers: list[Caller]) -> list[_Own]:
        """Return each caller's roles. Their reads overlap. Raises Unavailable if one has failed."""

        async def roles_of(caller: Caller) -> _Own:
            if not caller.name:
                return []
            errors: list[TypeError] = []
            misuses.set(errors)
            try:
                work = rules.function(entity, caller)
                roles = checked_roles(await (await_without_clock(work) if checks_clock else work))
            except Exception as why:  # noqa: BLE001  # logged once for all callers
                return why
            finally:
                misuses.set(None)
            return errors[0] if errors else roles

        entity, checks_clock = self.entity, self.kind.strict or self.call.type == "roles"
        noted = before(rules.method, entity.__dict__)
        restricted = entity._turn = RestrictedWithReads(self)
        try:
            each = list(map(roles_of, callers))
            found = [await each[0]] if len(each) == 1 else await gather(*each)
        finally:
            entity._turn = self
            misuse = restricted.close_reads()
        if restricted.node_error is not None:
            raise restricted.node_error
        misuse = misuse or self._change_since(rules, noted)
        return [misuse or roles for roles in found]

    def _change_since(self, rules: Rules, noted: Before) -> TypeError | None:
        names = changed(noted, self.entity.__dict__)
        if not names:
            return None
        rules.method.blamed = True
        return TypeError(f"{rules.method.title} gives roles and cannot change {', '.join(names)}")

    def _log(self, rules: Rules, why: Exception) -> None:
        self.blame_caught(why, rules.method.where)
        place = f"{self.kind.name}/{self.id}", rules.method.name
        log_fault(why, "%s failed", rules.method.title, troupe_hook=place)

    # ---- results ----

    def _admit(self, rules: Rules, roles: _Own) -> None:
        """Raise _Denied unless the current call may run."""
        if not isinstance(roles, list):
            self._log(rules, roles)
            raise _Denied("")
        if not rules.allowed[self.call.name].isdisjoint(roles):
            return
        if roles:
            rules.warn_of_invalid(roles)
        parent = rules.parent_id(self.entity)
        allows = self.call.parent_allows(parent) if parent else False
        if not allows:
            raise _Denied(parent if allows is None else "")

    def _pass(self, rules: Rules, roles: _Own) -> None:
        """Keep the roles for the method's calls, and admit the call if it needs one."""
        if self.call.needs_roles:
            self._admit(rules, roles)
        if isinstance(roles, list):
            keep_roles(self.call, rules.parent_id(self.entity), usable_roles(roles))
        elif rules.method.blamed:  # the fields may have changed
            raise roles
        else:
            self._log(rules, roles)
            keep_roles(self.call, "", [])

    def _reply(self, rules: Rules, found: list[_Own]) -> list[Any]:
        """Return the reply to a ``roles`` call."""
        failures = [why for why in found if isinstance(why, Exception)]
        if failures:
            self._log(rules, failures[0])
        for roles in found:
            if isinstance(roles, list):
                rules.warn_of_invalid(roles)
        self._before = (self.entity.__dict__, None)  # any change is already reported
        lists = (usable_roles(roles) if isinstance(roles, list) else None for roles in found)
        return [rules.parent_id(self.entity), *lists]

    def refused(self, why: Refused) -> str:
        """Return the result of a call that is denied or refused."""
        if isinstance(why, _Denied):
            self.entity = None
            if why.text:
                self._keep_order()
            return f'["denied",{write(why.text)}]'
        if self.call.type == "roles":
            self.entity = None
            return self._refusal(why)
        return super().refused(why)

    def _keep_order(self) -> None:
        """End the invocation before the caller's next call, because this one may come again."""
        calls, name = self.invocation.calls, self.call.caller_name
        for i in range(calls.index(self.call) + 1, len(calls)):
            if calls[i].caller_name == name:
                del calls[i:]
                return


class GuardedEntriesTurn(EntriesTurn, GuardedTurn):
    """The turn of an entity with a policy and collections."""

    __slots__ = ()
