import "./styles/theme.css";
import "./styles/elements.css";
import "./styles/components.css";
import "./styles/table.css";
import "./shell/shell.css";
import { render } from "preact";
import { readAddress } from "./navigation/address.ts";
import { App } from "./shell/app.tsx";
import { keepFocus } from "./shell/keep-focus.ts";
import { followCluster } from "./state/live.ts";
import { followTheme } from "./state/theme.ts";

followTheme();
keepFocus();
addEventListener("hashchange", () => void readAddress());
void readAddress().then(followCluster);
render(<App />, document.body);
