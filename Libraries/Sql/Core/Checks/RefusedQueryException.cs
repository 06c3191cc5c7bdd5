using System.Data.Common;

namespace Quorleans.Sql;

/// <summary>A query would give another answer than C#. The message has the expression to use.</summary>
internal sealed class RefusedQueryException(string message) : DbException(message);
