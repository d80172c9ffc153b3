import { Form } from "../parts.tsx";
import { useSession } from "../session.ts";

export function LogIn() {
  const { logIn } = useSession();
  return (
    <Form action={(field) => logIn(field("name"))} submit="Log in">
      {import.meta.env.DEV ? (
        <label>
          Your name (in development, any name will do)
          <input name="name" required pattern=".*\S.*" maxLength={60} />
        </label>
      ) : (
        <p className="grow">Log in to continue. You will come back to this page.</p>
      )}
    </Form>
  );
}
