// Lets the reader of a report choose what its chart shows. The parts come from charts/views.py.
// This is the one place outside findings/figures that averages. A test compares it with the tables there.
"use strict";
(() => {
  const page = JSON.parse(document.getElementById("views").textContent);
  const [form, figure] = ["controls", "view"].map((id) => document.getElementById(id));
  const roles = ["x", "color", "columns", "rows"].map((name) => form.elements[name]);
  const { metric: metricChoice, map: mapChoice } = form.elements;
  const phone = matchMedia("screen and (max-width: 40rem)"); // as in report.css
  const BESIDE_PANEL = 100; // pixels for the vertical axis and the padding
  let drawn = Promise.resolve();
  const everyCell = page.labels.map((_, cell) => cell);
  const everyFactor = page.factors.map((_, k) => k);
  const codeOf = (k, cell) => page.factors[k].codes[cell];
  const keyOf = (factors, cell) => factors.map((k) => codeOf(k, cell)).join();
  const nGroups = (factors, cells) => new Set(cells.map((cell) => keyOf(factors, cell))).size;
  const inOrderOf = (factors) => (a, b) => factors.map((k) => codeOf(k, a) - codeOf(k, b)).find(Boolean) ?? 0;
  const sum = (values) => values.reduce((a, b) => a + b, 0);

  // Returns the cells of each group that agrees in some factors, in the order of these factors' values.
  function groupsOf(factors, cells) {
    const groups = new Map();
    for (const cell of [...cells].sort(inOrderOf(factors))) {
      const key = keyOf(factors, cell);
      groups.has(key) ? groups.get(key).push(cell) : groups.set(key, [cell]);
    }
    return [...groups.values()];
  }

  function names(factors) {
    const all = factors.map((k) => page.factors[k].name);
    return all.length > 1 ? `${all.slice(0, -1).join(", ")} and ${all.at(-1)}` : all.join();
  }

  // The same as `arrange` in figures/tables/arrangement.py, which has the reasons.
  function arrange(view) {
    const x = page.factors[view.x];
    const hidden = everyFactor.filter((k) => ![view.x, view.color, ...view.panels].includes(k));
    const onLines = hidden.map((k) => new Set(everyCell.filter((cell) => x.is_on_line[cell]).map((cell) => codeOf(k, cell))));
    const cells = everyCell.filter((cell) => !x.is_beside[cell] || hidden.every((k, n) => onLines[n].has(codeOf(k, cell))));
    const varies = (k) => nGroups([k], cells) > 1;
    const colors = view.color !== null && (varies(view.color) || view.kind === "map") ? [view.color] : [];
    const panels = view.panels.filter(varies);
    const isBalanced = (k) =>
      nGroups(everyFactor, cells) === nGroups(everyFactor.filter((other) => other !== k), cells) * nGroups([k], cells);
    const averaged = hidden.filter((k) => varies(k) && (!page.is_grid || isBalanced(k)));
    const nCurves = nGroups([...colors, ...panels], cells);
    // A heat map is offered only for grids in which every factor can be averaged.
    const apart = hidden.filter((k) => !averaged.includes(k) && nGroups([...colors, ...panels, k], cells) > nCurves);
    const nLeftOut = new Set(page.labels).size - new Set(cells.map((cell) => page.labels[cell])).size;
    return { cells, colors: [...colors, ...apart], panels, averaged, apart, nLeftOut };
  }

  // Returns the legend's entry for each of the curves, if several factors share the colour.
  function joinedNames(colors, curves) {
    const firsts = curves.map(([cell]) => cell);
    return firsts.map((cell) => {
      const alike = firsts.filter((other) => codeOf(colors[0], other) === codeOf(colors[0], cell));
      const named = colors.filter((k, place) => !place || nGroups([k], alike) > 1);
      const words = (k, factor = page.factors[k], code = codeOf(k, cell)) =>
        (factor.is_string[code] ? "" : `${factor.words} `) + factor.levels[`t${k}`][code];
      return named.map((k) => words(k)).join(", ");
    });
  }

  // Returns the encodings of the colour, for the curves that the view has.
  function colourOf(colors, curves, joined) {
    if (!colors.length) return page.no_colour;
    const isJoined = colors.length > 1;
    const found = structuredClone(isJoined ? page.joined : page.factors[colors[0]]);
    const codes = curves.map(([cell]) => codeOf(colors[0], cell));
    const ranges = { color: page.palettes.find((each) => each.length >= curves.length) ?? page.palettes.at(-1), dash: page.dashes };
    for (const name of ["color", "dash", "offset"]) {
      const { scale } = found[name];
      if (!scale?.domain) continue;
      scale.domain = isJoined ? joined : codes.map((code) => scale.domain[code]);
      if (!scale.range) continue;
      scale.range = isJoined ? ranges[name].slice(0, curves.length) : codes.map((code) => scale.range[code]);
      if (isJoined) found[name].title = colors.map((k) => page.factors[k].words).join(", ");
    }
    return found;
  }

  // The same as `Encodings.with_key`: the legend omits values without marks.
  function withKey(encoding, rows) {
    if (!encoding.scale?.domain || !encoding.legend) return encoding;
    const marked = new Set(rows.filter((row) => row.mean !== null).map((row) => row[encoding.field]));
    const values = encoding.scale.domain.filter((value) => marked.has(value));
    if (values.length === encoding.scale.domain.length) return encoding;
    return { ...encoding, legend: values.length ? { ...encoding.legend, values } : null };
  }

  // Returns a row for each mark, as `marks.py` does: the mean of its cells, or nothing if one has no value.
  function rowsOf(metric, view, found, curves, joined) {
    const { columns } = metric;
    const shown = view.kind === "scatter" ? everyFactor : [view.x, ...found.colors, ...found.panels];
    const curveOf = new Map(curves.flatMap((cells, curve) => cells.map((cell) => [cell, curve])));
    const marks = view.kind === "scatter" ? found.cells.map((cell) => [cell]) : groupsOf([...shown].reverse(), found.cells);
    const rows = marks.map((cells) => {
      const [first] = cells;
      const points = [...new Map(cells.map((cell) => [page.labels[cell], cell])).values()];
      const means = cells.map((cell) => columns.mean[cell]);
      const row = { cell: first, curve: curveOf.get(first), joined: joined[curveOf.get(first)], is_pooled: points.length > 1 };
      for (const k of shown) {
        for (const [field, values] of Object.entries(page.factors[k].levels)) row[field] = values[codeOf(k, first)];
      }
      row.mean = means.includes(null) ? null : sum(means.map((mean) => mean / cells.length));
      for (const name of ["n", "lost"]) row[name] = sum(points.map((cell) => columns[name][cell]));
      return row;
    });
    const isPooled = rows.some((row) => row.is_pooled);
    for (const row of rows) {
      for (const name of ["low", "high"]) row[name] = isPooled ? null : (columns[name]?.[row.cell] ?? null);
      row.runs = isPooled ? [] : (columns.runs?.[row.cell] ?? []);
    }
    if (view.kind === "scatter") addTrend(rows, metric, view, found);
    return rows;
  }

  const hasFewColors = ({ colors, cells }) => colors.length > 0 && nGroups(colors, cells) <= page.max_trends;

  // The same as `_dots` in over_factors.py.
  function addTrend(rows, metric, view, found) {
    const x = page.factors[view.x];
    const groups = [...found.panels, ...(hasFewColors(found) ? found.colors : [])];
    const effects = groups.length ? metric.columns.mean : metric.columns[`e${view.x}`];
    const bins = new Map();
    for (const row of rows) {
      const key = `${x.middles[row.cell]} ${keyOf(groups, row.cell)}`;
      row.is_drawn = Boolean(page.is_drawn[row.cell]);
      row.is_trend = !bins.has(key);
      row.is_trend ? bins.set(key, [row]) : bins.get(key).push(row);
    }
    for (const own of bins.values()) {
      const values = own.map((row) => effects[row.cell]).filter((value) => value !== null);
      own[0].trend_x = x.levels[`f${view.x}`][x.middles[own[0].cell]];
      own[0].trend = values.length ? sum(values) / values.length : null;
    }
  }

  function notesOf(metric, view, found, rows) {
    let onMarks = { curves: metric.on_curves, map: "means", scatter: "dots: points; line: mean" }[view.kind];
    if (rows.some((row) => row.is_pooled)) onMarks = `mean over ${names(found.averaged)}`;
    if (found.apart.length) onMarks += `; a separate curve for each ${names(found.apart)}`;
    const notes = [`${onMarks}; ${metric.on_runs}`];
    if (found.nLeftOut) {
      const fixed = everyFactor.filter((k) => nGroups([k], found.cells) === 1);
      const values = fixed.map((k) => `${page.factors[k].name} is ${page.factors[k].levels[`t${k}`][codeOf(k, found.cells[0])]}`);
      const points = found.nLeftOut === 1 ? "1 point" : `${found.nLeftOut.toLocaleString("en")} points`;
      const leftOut = `left out: ${points} in which ${page.factors[view.x].name} is not swept`;
      notes.push(values.length ? `where ${values.join(" and ")}; ${leftOut}` : leftOut);
    }
    return notes;
  }

  function withLegendsBelow(layers) {
    const below = (legend) => ({ ...legend, orient: "bottom", direction: legend.gradientLength ? "horizontal" : "vertical" });
    return JSON.parse(JSON.stringify(layers), (key, value) => (key === "legend" && value ? below(value) : value));
  }

  // The same as `Placement.specification`, with the data.
  function specification(metric, view) {
    const found = arrange(view);
    const curves = groupsOf(found.colors, found.cells);
    const joined = found.colors.length > 1 ? joinedNames(found.colors, curves) : [];
    const rows = rowsOf(metric, view, found, curves, joined);
    const colour = { ...colourOf(found.colors, curves, joined) };
    for (const name of ["color", "dash"]) colour[name] = withKey(colour[name], rows);
    const x = page.factors[view.x];
    const panels = found.panels.map((k) => page.factors[k]);
    const used = page.factors.filter((_, k) => view.kind === "scatter" || [view.x, ...found.colors, ...found.panels].includes(k));
    const parts = {
      ...metric.parts,
      x: x.x, bin: x.bin, across: x.across, cell_width: x.cell_width,
      color: colour.color, dash: colour.dash, down: colour.down, offset: colour.offset, cell_height: colour.cell_height,
      shape: { value: "circle" },
      trend_color: hasFewColors(found) ? colour.color : page.pooled_trend,
      trend_dash: page.no_colour.dash,
      tooltip: [...used.map((factor) => factor.tooltip), ...metric.tooltip],
      is_labelled: x.is_small && colour.is_small && !panels.length ? "isValid(datum.mean)" : "false",
    };
    const kind = view.kind === "curves" ? x.curves : view.kind;
    const { layer, transform } = JSON.parse(JSON.stringify(page.templates[kind]), (_, value) =>
      typeof value === "string" && value.startsWith("$") ? parts[value.slice(1)] : value,
    );
    const [width, height] = page.sizes[panels.length];
    const panel = { layer, width, height };
    if (phone.matches) {
      panel.layer = withLegendsBelow(layer);
      panel.width = Math.min(width, Math.max(BESIDE_PANEL, figure.parentElement.clientWidth - BESIDE_PANEL));
    }
    const title = { text: kind === "map" ? metric.map_title : metric.title, subtitle: notesOf(metric, view, found, rows) };
    const whole = { transform, title, data: { values: rows } };
    if (panels.length === 2) {
      return { ...whole, facet: { column: panels[0].panel, row: panels[1].panel }, spec: panel };
    }
    return { ...whole, ...(panels.length ? { facet: panels[0].panel, columns: phone.matches ? 1 : 4, spec: panel } : panel) };
  }

  function showCommand(metric, view) {
    const line = document.getElementById("command");
    if (!line) return;
    const quoted = (word) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'"'"'`)}'`);
    const option = (flag, value) => `--${flag}${value.startsWith("-") ? "=" : " "}${quoted(value)}`;
    const of = (flag, k) => (k === null ? [] : option(flag, page.factors[k].name));
    const code = line.querySelector("code");
    const words = [of("x", view.x), option("y", metric.name), of("color", view.color)];
    words.push(view.panels.map((k) => of("facet", k)), view.kind === "map" ? "--kind heatmap" : []);
    code.textContent = [code.dataset.start, ...words.flat()].join(" ");
    line.hidden = false;
  }

  async function draw(before) {
    const [x, color, ...panels] = roles.map((role) => (role.value === "" ? null : Number(role.value)));
    mapChoice.disabled = color === null;
    const kind = !page.is_grid ? "scatter" : mapChoice.checked && color !== null ? "map" : "curves";
    const metric = page.metrics[metricChoice.value];
    const view = { kind, x, color, panels: panels.filter((k) => k !== null) };
    const spec = specification(metric, view);
    showCommand(metric, view);
    before?.finalize();
    const result = await embedChart(figure, spec, page.config);
    figure.setAttribute("aria-label", `${spec.title.text}: ${spec.title.subtitle}`);
    return result;
  }

  function update(changed) {
    if (roles.includes(changed)) {
      // A factor has one role, so two roles swap theirs. The axis always has one.
      const other = roles.find((role) => role !== changed && role.value && role.value === changed.value);
      if (other) other.value = changed.dataset.before;
      for (const role of roles) if (role.selectedIndex < 0) role.value = "";
      if (!roles[0].value) {
        const order = [...roles[0].options].map((option) => option.value).filter((k) => k !== changed.value);
        roles[0].value = order.find((k) => roles.every((role) => role.value !== k)) ?? order[0];
        for (const role of roles.slice(1)) if (role.value === roles[0].value) role.value = "";
      }
    }
    for (const role of roles) role.dataset.before = role.value;
    figure.setAttribute("aria-busy", "true");
    const latest = (drawn = drawn.then(draw));
    latest.then(() => figure.setAttribute("aria-busy", latest !== drawn));
  }

  const { usual } = page.metrics[0];
  page.metrics.forEach((metric, k) => metricChoice.add(new Option(metric.name, k)));
  roles.forEach((role, place) => {
    if (place) role.add(new Option("none", ""));
    page.factors.forEach((factor, k) => (place < 2 || factor.panel) && role.add(new Option(factor.name, k)));
    role.value = [usual.x, usual.color, ...usual.panels][place] ?? "";
    role.parentElement.hidden = page.factors.length < Math.max(2, place) || role.length < 2;
  });
  mapChoice.checked = usual.kind === "map";
  mapChoice.parentElement.hidden = !page.has_map || page.factors.length < 2;
  form.hidden = false;
  form.addEventListener("change", (event) => update(event.target));
  phone.addEventListener("change", () => update(null));
  update(null);
})();
