// The same counter without a policy, and with roles from a field, a table and a parent.
import { Entity, policy, table } from "troupe";

const calls = { assign: "@user", add: "owner", count: "owner" };

export class Plain extends Entity {
  static calls = { assign: "durable", add: "durable", count: "read" };
  owner = "";
  n = 0;

  assign() {
    this.owner = this.call.caller.name;
  }

  add() {
    return ++this.n;
  }

  count() {
    return this.n;
  }
}

export class Own extends Plain {
  static access = policy(this, {
    roles: (own, caller) => own.owner === caller.name && "owner",
    calls,
    view: "owner",
  });
}

export class Listed extends Plain {
  static access = policy(this, { roles: (listed, caller) => listed.members.get(caller.name), calls });
  members = table();

  assign() {
    this.members.set(this.call.caller.name, "owner");
  }
}

// The parent's id is the owner's name.
export class Inherited extends Plain {
  static access = policy(this, { parent: [Own, "owner"], calls });
}
