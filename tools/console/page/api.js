// Asks the console.
import { visible } from "./dom.js";

// Ids and generations above 2^53 stay exact, as strings.
const exact = (_, value, context) =>
  typeof value === "number" && value > Number.MAX_SAFE_INTEGER ? (context?.source ?? value) : value;

export async function get(route, query = {}, options = {}) {
  const given = new URLSearchParams(
    Object.entries(query).filter(([, value]) => value !== undefined),
  );
  const response = await fetch(`api/${route}?${given}`, options).catch(() => {
    throw new Error(
      "The console has stopped. Start it again with 'coordctl console', and open the new address.",
    );
  });
  const text = await response.text();
  const answer =
    response.headers.get("Content-Type") === "application/json"
      ? JSON.parse(text, exact)
      : { text };
  if (!response.ok) throw new Error(visible(answer.text));
  return answer;
}
