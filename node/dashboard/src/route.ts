// Where one is, in the part of the URL behind the #, so that a view can be sent to a colleague:
// #/kind/venue?node=n1. Parts are percent-encoded, for an entity's id may have any character.
import { useEffect, useState } from "preact/hooks";

export interface Route {
  /** "application", "kind", "entity" and so on, and what follows it. */
  page: string;
  args: string[];
  /** Of which node; "": of all. */
  node: string;
  params: URLSearchParams;
}

function read(): Route {
  const [path = "", query = ""] = location.hash.replace(/^#\/?/, "").split("?");
  const parts = path.split("/").map((part) => {
    try {
      return decodeURIComponent(part);
    } catch {
      return part;
    }
  });
  const params = new URLSearchParams(query);
  const node = params.get("node") ?? "";
  return { page: parts[0] || (node ? "cluster" : "application"), args: parts.slice(1), node, params };
}

export function href(page: string, args: string[] = [], node = "", params: Record<string, string> = {}): string {
  const path = [page, ...args].map(encodeURIComponent).join("/");
  const query = new URLSearchParams(Object.entries({ node, ...params }).filter(([, value]) => value)).toString();
  return `#/${path}${query && `?${query}`}`;
}

export function go(page: string, args: string[] = [], node = ""): void {
  location.hash = href(page, args, node);
}

export function useRoute(): Route {
  const [route, setRoute] = useState(read);
  useEffect(() => {
    const changed = () => setRoute(read());
    addEventListener("hashchange", changed);
    return () => removeEventListener("hashchange", changed);
  }, []);
  return route;
}
