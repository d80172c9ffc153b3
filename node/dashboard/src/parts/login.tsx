// A cluster with an ACL wants to know who looks. The token is asked for once, and forgotten with the browser's tab.
import { useEffect, useRef, useState } from "preact/hooks";
import { askWho, signIn, troupe } from "../ask";
import { usePoll } from "../poll";

export function Login() {
  const dialog = useRef<HTMLDialogElement>(null);
  const [why, setWhy] = useState("");
  useEffect(() => {
    signIn.needed = (reason) => {
      if (dialog.current?.open) return;
      setWhy(troupe.token && reason ? `The node reports: ${reason}` : "");
      dialog.current?.showModal();
    };
    return () => {
      signIn.needed = () => {};
    };
  }, []);

  const enter = (event: SubmitEvent) => {
    event.preventDefault();
    const text = String(new FormData(event.currentTarget as HTMLFormElement).get("token")).trim();
    if (!text) return;
    try {
      troupe.token = text;
      location.reload();
    } catch (error) {
      setWhy(`Invalid token: ${(error as TypeError).message}.`);
    }
  };
  return (
    <dialog ref={dialog} aria-label="Authentication required" onCancel={(event) => event.preventDefault()}>
      <form class="stack" onSubmit={enter}>
        <h2>Authentication required</h2>
        <p>Sign in with a token to view this cluster.</p>
        {why && (
          <p class="notice bad" role="alert">
            That token is not accepted. {why}
          </p>
        )}
        <label class="field">
          Your token
          <input name="token" type="password" autocomplete="current-password" required />
          <small>
            Paste a JWT from your identity provider, or ask an operator to create a token:{" "}
            <code>troupe token create --role observe --for YOU</code>. It stays in this tab until you close it.
          </small>
        </label>
        <div class="row">
          <button class="primary">Sign in</button>
        </div>
      </form>
    </dialog>
  );
}

/** Who is known, but may not look: without a way to another token, the page would be stuck until its tab is closed. */
export function NotAllowed({ why }: { why: string }) {
  return (
    <section class="card stack">
      <h1>Access denied</h1>
      <p>The node reports: {why.replace(/^not executed: /, "")}.</p>
      <p>
        The dashboard needs the role <code>observe</code> or <code>operate</code>. An operator can grant it with{" "}
        <code>bind observe YOU</code> in the node’s access list; for a JWT, with <code>bind observe jwt:YOU</code>.
      </p>
      <div class="row">
        <button type="button" class="primary" onClick={() => signIn.needed("")}>
          Use another token
        </button>
      </div>
    </section>
  );
}

/** Whether the reader may act, not only look. */
export function useMayOperate(): boolean {
  const who = usePoll("whoami", 0, askWho);
  return who.data?.operate ?? false;
}
