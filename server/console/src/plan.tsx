// The output of EXPLAIN (FORMAT JSON) as a tree.

import type { JSX } from "preact";
import { count, duration } from "./format";
import { Bar } from "./parts";

interface PlanNode {
  "Node Type": string;
  Plans?: PlanNode[];
  [property: string]: unknown;
}

export interface Explained {
  Plan: PlanNode;
  "Execution Time"?: number;
}

/** The plan in a value, if it is one. */
export function parsePlan(text: string | null | undefined): Explained | undefined {
  try {
    const [first] = JSON.parse(text ?? "") as Explained[];
    return typeof first?.Plan["Node Type"] === "string" ? first : undefined;
  } catch {
    return undefined;
  }
}

function number(node: PlanNode, property: string): number | null {
  const value = node[property];
  return typeof value === "number" ? value : null;
}

function millis(node: PlanNode): number {
  return (number(node, "Actual Total Time") ?? 0) * (number(node, "Actual Loops") ?? 1);
}

const DETAILS = /Cond$|Filter$|Key$|^Ranges$|^Sort Method$|^Join Type$/;

function Step({ node, total }: { node: PlanNode; total: number }): JSX.Element {
  const own = Math.max(millis(node) - (node.Plans ?? []).reduce((sum, child) => sum + millis(child), 0), 0);
  const [actual, estimated] = [number(node, "Actual Rows"), number(node, "Plan Rows")];
  const objects = [node["Relation Name"], node["Index Name"]].filter((name) => typeof name === "string");

  return (
    <li>
      <div class={total > 0 && own > total / 2 ? "step slow" : "step"}>
        <div>
          <strong>{node["Node Type"]}</strong> {objects.length > 0 && <span>on {objects.join(" using ")}</span>}
          {Object.entries(node)
            .filter(([name]) => DETAILS.test(name))
            .map(([name, value]) => (
              <code>
                {name}: {[value].flat().join(", ")}
              </code>
            ))}
        </div>
        <div class="figures">
          {total > 0 && <Bar share={own / total} label={duration(own)} />}
          <span>
            {[actual !== null && `rows: ${count(actual)}`, estimated !== null && `estimated: ${count(estimated)}`]
              .filter(Boolean)
              .join(" · ")}
          </span>
        </div>
      </div>
      {node.Plans && (
        <ul>
          {node.Plans.map((child) => (
            <Step node={child} total={total} />
          ))}
        </ul>
      )}
    </li>
  );
}

export function Plan({ explained }: { explained: Explained }): JSX.Element {
  return (
    <ul class="plan" aria-label="Plan">
      <Step node={explained.Plan} total={millis(explained.Plan)} />
    </ul>
  );
}
