//! How INSERT, UPDATE, DELETE and MERGE were written. Their expressions are bound, but no plan is made.

use super::Recorder;
use crate::Binder;
use crate::columns::column_ids;
use crate::deparse::tree::{Body, Form, Query, Write, WritePart as Part};
use crate::dml::{RuleRows, clause_scope, given_items, has_clause, is_default};
use crate::query::{BoundQuery, Clause};
use crate::scope::{Item, Scope, fold};
use crate::syntax::from_item;
use grammar::ast::{self, AccessExpr, ColumnTarget, Dml, MergeClauseKind, SelectItem, Subscript};
use plan::OutputColumn;
use plan::expr::ColId;
use plan::logical::LogicalPlan;
use std::slice::from_ref;
use types::{SqlError, SqlResult, SqlType, oid};

struct WriteRecorder<'b, 'a> {
    binder: &'b mut Binder<'a>,
    target: Item,
    write: Write,
}

impl Binder<'_> {
    /// Records a statement. The answer has its columns and no rows.
    pub(crate) fn record_write(&mut self, dml: &Dml, outer: &Scope<'_>) -> SqlResult<BoundQuery> {
        let (given, (mark, _)) = (self.given.take(), self.recorded_marks());
        self.push_level(Clause::From);
        let (target, others) = tables_of(dml);

        // No WITH query hides the target.
        let (ctes, mut own) = (std::mem::take(&mut self.ctes), self.level_scope(outer));
        self.from(&[from_item(target)], &mut own)?;
        self.ctes = ctes;
        let target = own.items.pop().ok_or_else(unprintable)?;
        let mut scope = Scope { items: given_items(given.as_ref()), ..own };
        self.from(others, &mut scope)?;
        scope.items.insert(0, target.clone());

        self.enter(Clause::Select);
        let write = Write { from: self.take_from(mark), ..Write::default() };
        let mut recorder = WriteRecorder { binder: self, target, write };
        recorder.statement(dml, given, &mut scope)?;
        let output = recorder.returning(dml.returning(), scope)?;

        let write = Box::new(recorder.write);
        self.levels.pop();
        self.facts.merge_action = None;
        self.record_body(|| Body::Write(write));
        Ok(BoundQuery {
            rel: LogicalPlan::Values { columns: column_ids(&output), rows: Vec::new() },
            output,
        })
    }

    /// Takes the query that was recorded last.
    pub(crate) fn last_query(&mut self) -> SqlResult<Box<Query>> {
        self.recorder.as_mut().and_then(Recorder::pop_query).map(Box::new).ok_or_else(unprintable)
    }
}

fn tables_of(dml: &Dml) -> (ast::TableRef, &[ast::TableWithJoins]) {
    match dml {
        Dml::Insert(insert) => {
            let alias = insert.table_alias.clone().map(Into::into);
            (ast::TableRef { name: insert.table.clone(), only: false, alias }, &[])
        }
        Dml::Update(update) => (update.table.clone(), &update.from),
        Dml::Delete(delete) => (delete.table.clone(), &delete.using),
        Dml::Merge(merge) => (merge.table.clone(), from_ref(&merge.source)),
    }
}

fn unprintable() -> SqlError {
    SqlError::internal("a write that cannot be printed")
}

fn words(text: &str) -> Part {
    Part::Words(text.to_owned())
}

/// What stands in front of the item of a list at this place.
fn separator(at: usize, first: &str, later: &str) -> Part {
    words(if at == 0 { first } else { later })
}

impl WriteRecorder<'_, '_> {
    fn quoted(&self, name: &str) -> String {
        self.binder.quoting().name(name)
    }

    fn add(&mut self, parts: impl IntoIterator<Item = Part>) {
        self.write.parts.extend(parts);
    }

    /// All but RETURNING, for which it leaves the scope.
    fn statement(
        &mut self,
        dml: &Dml,
        given: Option<RuleRows>,
        scope: &mut Scope<'_>,
    ) -> SqlResult<()> {
        match dml {
            Dml::Insert(insert) => {
                self.add([words(" INSERT INTO "), Part::InsertTarget]);
                let rows = Scope { items: scope.items.split_off(1), ..*scope };
                self.insert(insert, given, &rows)?;
                insert.on_conflict.iter().try_for_each(|on| self.conflict(on, scope))
            }
            Dml::Update(update) => {
                self.add([words(" UPDATE "), Part::Target]);
                self.assignments(&update.assignments, scope)?;
                self.add([Part::Tables(" FROM ")]);
                self.condition(Part::Clause(" WHERE ", 1), update.selection.as_ref(), scope)
            }
            Dml::Delete(delete) => {
                self.add([words(" DELETE FROM "), Part::Target, Part::Tables(" USING ")]);
                self.condition(Part::Clause(" WHERE ", 1), delete.selection.as_ref(), scope)
            }

            Dml::Merge(merge) => {
                self.merge(merge, scope)?;
                scope.items.rotate_left(1);
                let action = self.binder.new_column("?form?", SqlType::TEXT);
                self.binder.record_form(action, || Form::Word("MERGE_ACTION()".to_owned()));
                self.binder.facts.merge_action = Some(action);
                Ok(())
            }
        }
    }

    fn condition(
        &mut self,
        clause: Part,
        condition: Option<&ast::Expr>,
        scope: &Scope<'_>,
    ) -> SqlResult<()> {
        let condition = match condition {
            None => return Ok(()),
            Some(ast::Expr::CurrentOf(cursor)) => {
                Part::Words(format!("CURRENT OF {}", self.quoted(&fold(cursor))))
            }
            Some(condition) => Part::Value(self.binder.condition(condition, "WHERE", scope)?),
        };
        self.add([clause, condition]);
        Ok(())
    }

    fn merge(&mut self, merge: &ast::Merge, both: &Scope<'_>) -> SqlResult<()> {
        self.add([words(" MERGE INTO "), Part::Target, Part::Tables(" USING ")]);
        self.condition(Part::Clause(" ON ", 2), Some(&merge.on), both)?;
        let names_side = has_clause(merge, MergeClauseKind::NotMatchedBySource);

        for when in &merge.clauses {
            let scope = clause_scope(when, both);
            self.add([Part::Clause(" WHEN ", 2), Part::Words(when.clause_kind.to_string())]);
            if names_side && when.clause_kind == MergeClauseKind::NotMatchedByTarget {
                self.add([words(" BY TARGET")]);
            }
            self.condition(Part::Clause(" AND ", 3), when.predicate.as_ref(), &scope)?;

            self.add([Part::Clause(" THEN ", 3)]);
            match &when.action {
                ast::MergeAction::Insert(ast::MergeInsert {
                    columns, overriding, values, ..
                }) => {
                    self.add([words("INSERT")]);
                    let clause = Part::Clause(" VALUES ", 4);
                    self.inserted_values((columns, *overriding), clause, values.as_ref(), &scope)?;
                }
                ast::MergeAction::Update(assignments) => {
                    self.add([words("UPDATE")]);
                    self.assignments(assignments, &scope)?;
                }
                ast::MergeAction::Delete => self.add([words("DELETE")]),
                ast::MergeAction::DoNothing => self.add([words("DO NOTHING")]),
            }
        }
        Ok(())
    }

    fn insert(
        &mut self,
        insert: &ast::Insert,
        given: Option<RuleRows>,
        scope: &Scope<'_>,
    ) -> SqlResult<()> {
        let (head, clause) = ((&insert.columns[..], insert.overriding), Part::Clause("VALUES ", 2));
        let Some(query) = &insert.source else {
            return self.inserted_values(head, clause, None, scope);
        };
        if let ast::SetExpr::Values(values) = &*query.body
            && (query.with.is_none() && query.order_by.is_empty())
            && (query.limit.is_none() && query.offset.is_none())
        {
            let clause = if values.rows.len() == 1 { clause } else { words(" VALUES ") };
            return self.inserted_values(head, clause, Some(values), scope);
        }

        self.binder.given = given;
        let bound = self.binder.undecided(|binder| binder.query(query, &Scope::default()))?;
        let query = self.binder.last_query()?;
        self.inserted_columns(head, bound.output.len(), scope)?;
        self.add([words(" "), Part::Query(query)]);
        Ok(())
    }

    fn inserted_values(
        &mut self,
        head: (&[ColumnTarget], Option<ast::InsertOverriding>),
        clause: Part,
        values: Option<&ast::Values>,
        scope: &Scope<'_>,
    ) -> SqlResult<()> {
        let Some(values) = values else {
            self.add([words(" DEFAULT VALUES")]);
            return Ok(());
        };
        let rows = values.rows.iter().map(|row| self.row(&row.content, scope));
        let rows = rows.collect::<SqlResult<Vec<_>>>()?;
        let types = self.inserted_columns(head, rows.first().map_or(0, Vec::len), scope)?;

        self.add([clause]);
        let comma = if rows.len() == 1 { ", " } else { "," };
        for (at, row) in rows.into_iter().enumerate() {
            self.add([separator(at, "", ", ")]);
            for (at, (value, ty)) in row.into_iter().zip(&types).enumerate() {
                self.add([separator(at, "(", comma)]);
                self.typed(value, *ty)?;
            }
            self.add([words(")")]);
        }
        Ok(())
    }

    /// The columns for so many values, which are named even where the statement does not. Answers their types.
    fn inserted_columns(
        &mut self,
        (columns, overriding): (&[ColumnTarget], Option<ast::InsertOverriding>),
        width: usize,
        scope: &Scope<'_>,
    ) -> SqlResult<Vec<SqlType>> {
        let first = self.target.own_columns().take(width);
        let first: Vec<ColumnTarget> =
            first.map(|own| ast::Ident::with_quote('"', own.name.as_str()).into()).collect();
        self.add((width > 0).then(|| words(" ")));
        let types = self.columns(if columns.is_empty() { &first } else { columns }, scope)?;
        self.add(overriding.map(|kind| Part::Words(format!(" OVERRIDING {kind}"))));
        Ok(types)
    }

    /// `(a, b[1])`; answers the types.
    fn columns(&mut self, columns: &[ColumnTarget], scope: &Scope<'_>) -> SqlResult<Vec<SqlType>> {
        let mut types = Vec::with_capacity(columns.len());
        for (at, column) in columns.iter().enumerate() {
            self.add([separator(at, "(", ", ")]);
            types.push(self.column(column, scope)?);
        }
        self.add(columns.first().map(|_| words(")")));
        Ok(types)
    }

    /// A column of the target, or a part of one; answers its type.
    fn column(&mut self, target: &ColumnTarget, scope: &Scope<'_>) -> SqlResult<SqlType> {
        let name = fold(&target.column);
        let column = self.target.own_columns().find(|own| own.name == name);
        let (id, ty) = column.map(|own| (own.id, own.ty)).ok_or_else(unprintable)?;
        self.add([Part::Column(id)]);

        for (depth, step) in target.indirection.iter().enumerate() {
            let bounds: Vec<Option<&ast::Expr>> = match step {
                AccessExpr::Subscript(Subscript::Index { index }) => vec![Some(index)],
                AccessExpr::Subscript(Subscript::Slice { lower_bound, upper_bound }) => {
                    vec![lower_bound.as_ref(), upper_bound.as_ref()]
                }
                AccessExpr::Field(field) => {
                    // The field may have another name by now.
                    let (row, name) =
                        (self.binder.part_type(ty, &target.indirection[..depth]), fold(field));
                    let present = self.binder.row_type(row).and_then(|own| {
                        Some(
                            own.fields[self.binder.field_place(row.oid, &own, &name)?]
                                .name
                                .to_string(),
                        )
                    });
                    self.add([Part::Words(format!(".{}", self.quoted(&present.unwrap_or(name))))]);
                    continue;
                }
                AccessExpr::Star(_) => return Err(unprintable()),
            };
            for (at, bound) in bounds.into_iter().enumerate() {
                let bound = bound.map(|bound| self.binder.expr(bound, scope)).transpose()?;
                self.add([separator(at, "[", ":")].into_iter().chain(bound.map(Part::Value)));
            }
            self.add([words("]")]);
        }

        // The values in an `hstore` are texts.
        let ty = self.binder.part_type(ty, &target.indirection);
        let is_pair = types::code_of(ty.oid) == oid::HSTORE && !target.indirection.is_empty();
        Ok(if is_pair { SqlType::UNKNOWN } else { ty })
    }

    /// The values of a row, in which `name.*` stands for several.
    fn row(&mut self, values: &[ast::Expr], scope: &Scope<'_>) -> SqlResult<Vec<Part>> {
        let mut out = Vec::with_capacity(values.len());
        for value in values {
            let item = match value {
                _ if is_default(value) => {
                    out.push(words("DEFAULT"));
                    continue;
                }
                ast::Expr::QualifiedWildcard(name, star) => {
                    SelectItem::QualifiedWildcard(name.clone(), *star)
                }
                _ => SelectItem::UnnamedExpr(value.clone()),
            };

            let outputs = self.binder.select_list(&[item], scope, true)?;
            out.extend(outputs.into_iter().map(|output| Part::Value(output.expr)));
        }
        Ok(out)
    }

    /// Adds a value. A literal gets the type of its column.
    fn typed(&mut self, mut part: Part, ty: SqlType) -> SqlResult<()> {
        if let Part::Value(value) = &mut part
            && value.ty.oid == oid::UNKNOWN
            && ty.oid != oid::UNKNOWN
        {
            self.binder.convert_in_place(value, SqlType::new(types::base_oid(ty.oid)))?;
        }
        self.add([part]);
        Ok(())
    }

    fn assignments(&mut self, assignments: &[ast::Assignment], scope: &Scope<'_>) -> SqlResult<()> {
        use ast::AssignmentTarget::{ColumnName, Tuple};
        for (at, ast::Assignment { target, value }) in assignments.iter().enumerate() {
            self.add([separator(at, " SET ", ", ")]);
            let (columns, values) = match (target, value) {
                (Tuple(columns), ast::Expr::Subquery(query)) => {
                    self.columns(columns, scope)?;
                    self.binder.query(query, &Scope::inside(scope))?;
                    let query = self.binder.last_query()?;
                    self.add([words(" = ("), Part::Query(query), words(")")]);
                    continue;
                }
                (Tuple(columns), ast::Expr::Row { items, .. }) => {
                    (&columns[..], self.row(items, scope)?)
                }
                (Tuple(columns), _) => (&columns[..], self.row(from_ref(value), scope)?),
                (ColumnName(column), _) if is_default(value) => {
                    (from_ref(column), vec![words("DEFAULT")])
                }
                (ColumnName(column), _) => {
                    (from_ref(column), vec![Part::Value(self.binder.expr(value, scope)?)])
                }
            };

            for (at, (column, value)) in columns.iter().zip(values).enumerate() {
                self.add([separator(at, "", ", ")]);
                let ty = self.column(column, scope)?;
                self.add([words(" = ")]);
                self.typed(value, ty)?;
            }
        }
        Ok(())
    }

    fn conflict(&mut self, on: &ast::OnConflict, scope: &Scope<'_>) -> SqlResult<()> {
        self.add([words(" ON CONFLICT")]);
        match &on.conflict_target {
            None => {}
            Some(ast::ConflictTarget::OnConstraint(name)) => {
                let name = match self
                    .target
                    .table
                    .and_then(|oid| self.binder.context.catalog.table_by_oid(oid))
                {
                    Some(table) => self.binder.arbiter_name(&table, fold(name.last())),
                    None => fold(name.last()),
                };
                self.add([Part::Words(format!(" ON CONSTRAINT {}", self.quoted(&name)))]);
            }
            Some(ast::ConflictTarget::Index { elements, predicate }) => {
                for (at, element) in elements.iter().enumerate() {
                    self.add([separator(at, "(", ", ")]);
                    self.conflict_element(element, scope)?;
                }
                self.add([words(")")]);
                if let Some(predicate) = predicate {
                    let predicate = self.binder.expr(predicate, scope)?;
                    self.add([Part::Clause(" WHERE ", 1), Part::BareValue(predicate)]);
                }
            }
        }

        let ast::OnConflictAction::DoUpdate(update) = &on.action else {
            self.add([words(" DO NOTHING")]);
            return Ok(());
        };
        let mut scope = scope.clone();
        scope.items.push(self.copy_of_target("excluded".to_owned()));
        self.add([words(" DO UPDATE")]);
        self.assignments(&update.assignments, &scope)?;
        self.condition(Part::Clause(" WHERE ", 1), update.selection.as_ref(), &scope)
    }

    fn conflict_element(
        &mut self,
        element: &ast::ConflictElement,
        scope: &Scope<'_>,
    ) -> SqlResult<()> {
        let value = Part::BareValue(self.binder.expr(&element.expr, scope)?);
        match element.expr {
            ast::Expr::Identifier(_) | ast::Expr::Function(_) => self.add([value]),
            _ => self.add([words("("), value, words(")")]),
        }

        let collation = element.collation.as_ref().map(|name| self.binder.collation_named(name));
        self.add(collation.transpose()?.map(Part::Collation));
        self.add(element.operator_class.as_ref().map(|class| Part::Words(format!(" {class}"))));
        Ok(())
    }

    fn copy_of_target(&mut self, name: String) -> Item {
        let copy = self.binder.copy_of_row(name, &self.target);
        let columns = copy.columns.iter().zip(&self.target.columns);
        self.write
            .copies
            .extend(columns.map(|(own, column)| (own.id, copy.name.clone(), column.id)));
        copy
    }

    fn returning(
        &mut self,
        returning: Option<&ast::Returning>,
        mut scope: Scope<'_>,
    ) -> SqlResult<Vec<(ColId, OutputColumn)>> {
        let Some(returning) = returning else { return Ok(Vec::new()) };
        let mut options = Vec::new();
        for (alias, row) in
            self.binder.image_aliases(returning, &scope.items)?.into_iter().zip(["old", "new"])
        {
            let Some(alias) = alias else { continue };
            if alias != row {
                options.push(format!("{} AS {}", row.to_uppercase(), self.quoted(&alias)));
            }
            scope.items.push(self.copy_of_target(alias));
        }

        let outputs = self.binder.returning_list(returning, &scope)?;
        let columns = self.binder.output_columns(&outputs)?;
        self.add([Part::Clause(" RETURNING", 1)]);
        self.add(
            (!options.is_empty()).then(|| Part::Words(format!(" WITH ({})", options.join(", ")))),
        );
        self.add([Part::Outputs(outputs.into_iter().map(|own| (own.name, own.expr)).collect())]);
        Ok(columns)
    }
}
