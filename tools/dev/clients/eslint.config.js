import js from "@eslint/js";
import globals from "globals";

const browser = ["tools/console/page/**"];

export default [
  js.configs.recommended,
  {
    languageOptions: { ecmaVersion: 2022 },
    rules: { eqeqeq: "error", "no-shadow": "error", "prefer-const": "error" },
  },
  { files: browser, languageOptions: { globals: globals.browser } },
  { ignores: browser, languageOptions: { globals: globals.nodeBuiltin } },
  {
    files: ["**/*.cjs", "tests/e2e/zookeeper/programs/*.js"],
    languageOptions: { globals: globals.node },
  },
];
